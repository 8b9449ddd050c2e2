package textfile

import (
	"errors"
	"io/fs"
	"testing"
	"testing/fstest"
)

func TestMaxSize(t *testing.T) {
	files := fstest.MapFS{"full": {Data: make([]byte, MaxSize)}, "over": {Data: make([]byte, MaxSize+1)}}
	for name, want := range map[string]error{"full": nil, "over": ErrTooLarge, "missing": fs.ErrNotExist} {
		if _, err := ReadFS(files, name); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
	if err := CheckSize("", "read.go", "/dev/zero"); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a file without an end: %v", err)
	}
}
