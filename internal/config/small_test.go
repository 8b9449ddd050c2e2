package config

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// A disk or a huge file of zeros is read only up to the size limit for text files.
func TestTooLarge(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large")
	f, err := os.Create(path)
	if err == nil {
		err = errors.Join(f.Truncate(1<<40), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Load(path); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("configuration: %v", err)
	}
	if _, err := ReadSecretFile(path); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("secret: %v", err)
	}
	if _, err := ReadSecretFile("/dev/zero"); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("zeros: %v", err)
	}
	if out, err := RunSecretCommand(t.Context(), []string{"cat", "/dev/zero"}); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("a command: %d bytes, %v", len(out), err)
	}
}
