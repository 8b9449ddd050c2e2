package errkind

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestOf(t *testing.T) {
	for _, test := range []struct {
		err  error
		want Kind
	}{
		{nil, ""},
		{errors.New(string(StoreFull)), ""},
		{Kind("of-a-later-release").New("text"), ""},
		{fmt.Errorf("put: %w", StoreFull.New("text")), StoreFull},
		{errors.Join(UploadFailed.New("one"), KeysRejected.New("two")), KeysRejected},
	} {
		if got := Of(test.err); got != test.want {
			t.Errorf("%v has the kind %q, want %q", test.err, got, test.want)
		}
	}
}

func TestWrapKeepsTheError(t *testing.T) {
	if err := StoreFull.Wrap(io.EOF); !errors.Is(err, io.EOF) || err.Error() != io.EOF.Error() {
		t.Errorf("the error is %v", err)
	}
	if err := StoreFull.Wrap(nil); err != nil {
		t.Errorf("nil has become %v", err)
	}
}
