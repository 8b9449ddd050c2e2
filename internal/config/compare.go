package config

import "reflect"

// ChangedFields returns the paths of the fields whose values differ, such as volumes.retention.within. It names a list as a whole.
func ChangedFields(before, after Config) []string {
	return changedFields("", reflect.ValueOf(before), reflect.ValueOf(after))
}

func changedFields(path string, before, after reflect.Value) (paths []string) {
	if before.Kind() == reflect.Struct {
		for f, value := range before.Fields() {
			paths = append(paths, changedFields(joinPath(path, f.Tag.Get("yaml")), value, after.FieldByIndex(f.Index))...)
		}
		return paths
	}
	areEmpty := before.Kind() == reflect.Slice && before.Len() == 0 && after.Len() == 0
	if areEmpty || reflect.DeepEqual(before.Interface(), after.Interface()) {
		return nil
	}
	return []string{path}
}

// IsDefault reports whether c has only the default values, as an empty file has.
func (c *Config) IsDefault() bool { return len(ChangedFields(Default(), *c)) == 0 }
