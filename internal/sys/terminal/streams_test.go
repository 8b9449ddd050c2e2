package terminal

import (
	"os"
	"testing"
)

// The file behind a safe stream is still found: a child process may need it.
func TestSafeStreamsEndInTheirFiles(t *testing.T) {
	s := (&Streams{Out: os.Stdout, Err: os.Stderr, Screen: Screen{Columns: 80}}).Safe()
	if s.Out == os.Stdout || File(s.Out) != os.Stdout || File(s.Err) != os.Stderr {
		t.Errorf("%T, %T", s.Out, s.Err)
	}
	if f := File(s.Quiet().Out); f != nil {
		t.Errorf("no answers go to %s", f.Name())
	}
}
