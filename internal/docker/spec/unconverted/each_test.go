package unconverted

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/gogo/protobuf/proto"
	"github.com/gogo/protobuf/types"
)

// eachField sets each field below v alone, one after another, and calls see with
// its name.
func eachField(v reflect.Value, path string, see func(path string)) {
	defer v.SetZero()
	switch v.Kind() {
	case reflect.Struct:
		eachOf(v, path, see)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		if presenceMatters(v.Type().Elem()) {
			see(path)
			return
		}
		eachField(v.Elem(), path, see)
	case reflect.Slice:
		eachItem(v, path, see)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem())
		see(path)
	default:
		setScalar(v)
		see(path)
	}
}

// presenceMatters reports whether the presence of a message alone has a meaning, as for protobuf's
// wrappers and messages without fields.
func presenceMatters(t reflect.Type) bool {
	return t.PkgPath() == reflect.TypeFor[types.Duration]().PkgPath() || t.NumField() == 0
}

func eachOf(v reflect.Value, path string, see func(path string)) {
	names := proto.GetProperties(v.Type())
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Interface {
			eachMember(v, f, path, see)
		} else {
			eachField(f, join(path, names.Prop[i].OrigName), see)
		}
	}
}

// eachMember is eachField for a oneof, whose members are listed in the message.
func eachMember(message, oneof reflect.Value, path string, see func(path string)) {
	defer oneof.SetZero()
	for _, m := range message.Addr().Interface().(interface{ XXX_OneofWrappers() []any }).XXX_OneofWrappers() {
		member := reflect.New(reflect.TypeOf(m).Elem())
		if !member.Type().AssignableTo(oneof.Type()) {
			continue
		}
		oneof.Set(member)
		eachOf(member.Elem(), path, see)
	}
}

func eachItem(v reflect.Value, path string, see func(path string)) {
	v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	switch v.Type().Elem().Kind() {
	case reflect.Struct, reflect.Pointer:
		eachField(v.Index(0), fmt.Sprintf("%s[0]", path), see)
	default:
		see(path)
	}
}

func setScalar(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	case reflect.Float32, reflect.Float64:
		v.SetFloat(1)
	default:
		panic("a field of another kind: " + v.Type().String())
	}
}

func join(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }
