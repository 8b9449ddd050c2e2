// Package unconverted finds the fields of a swarmkit spec that a conversion to
// another format does not support. The conversion moves each field out of a copy
// of the spec. The fields that remain in the copy are unsupported. So nothing is
// lost silently, not even fields that future versions of swarmkit add.
package unconverted

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
)

// Pop returns the value that p points to and clears it.
func Pop[T any](p *T) T {
	value := *p
	var zero T
	*p = zero
	return value
}

// PopDuration returns nil if there is no duration. It leaves a duration that is
// too large for Go.
func PopDuration(p **types.Duration) *time.Duration {
	d, err := types.DurationFromProto(*p)
	if *p == nil || err != nil {
		return nil
	}
	*p = nil
	return &d
}

// Fields names the fields of a spec that still have a value, as in swarmkit's
// specs.proto.
func Fields(spec any) []string { return remainingIn(reflect.ValueOf(spec), "") }

func remainingIn(v reflect.Value, path string) []string {
	switch v.Kind() {
	case reflect.Invalid:
		return nil
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		if isValue(v.Type()) {
			return []string{path}
		}
		return remainingIn(v.Elem(), path)
	case reflect.Struct:
		return remainingFields(v, path)
	case reflect.Slice:
		return remainingItems(v, path)
	case reflect.Map:
		if v.Len() == 0 {
			return nil
		}
	default:
		if v.IsZero() {
			return nil
		}
	}
	return []string{path}
}

// isValue reports types whose presence alone has a meaning: wrappers, and
// messages without fields.
func isValue(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct && t.Elem().NumField() == 0 {
		return true
	}
	switch t {
	case reflect.TypeFor[*types.Duration](), reflect.TypeFor[*types.BoolValue](),
		reflect.TypeFor[*types.Int64Value](), reflect.TypeFor[*types.Any]():
		return true
	}
	return false
}

func remainingFields(v reflect.Value, path string) []string {
	var found []string
	for i := range v.NumField() {
		under := path // a oneof, whose member has the name
		if name := fieldName(v.Type().Field(i)); name != "" {
			under = strings.TrimPrefix(path+"."+name, ".")
		}
		found = append(found, remainingIn(v.Field(i), under)...)
	}
	return found
}

func fieldName(f reflect.StructField) string {
	for part := range strings.SplitSeq(f.Tag.Get("protobuf"), ",") {
		if name, ok := strings.CutPrefix(part, "name="); ok {
			return name
		}
	}
	return ""
}

func remainingItems(v reflect.Value, path string) []string {
	kind := v.Type().Elem().Kind()
	if v.Len() > 0 && kind != reflect.Struct && kind != reflect.Pointer {
		return []string{path}
	}
	var found []string
	for i := range v.Len() {
		found = append(found, remainingIn(v.Index(i), fmt.Sprintf("%s[%d]", path, i))...)
	}
	return found
}
