package setup

import (
	"bytes"
	"errors"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Kind is the type of a file's content.
type Kind string

// The kinds of files. Only a Unit can be read by users other than root.
const (
	Configuration Kind = "configuration"
	Unit          Kind = "unit"
	Identity      Kind = "identity" // the recovery kit
	UnlockKey     Kind = "unlock key"
	Secret        Kind = "credentials"
)

// File is the desired state of a file.
type File struct {
	Path string
	Kind Kind
	data []byte
	key  unlock.Key
	// replaces lets a kit replace an existing kit with the same identity and anchor.
	replaces bool
}

// Mode returns the permissions of such a file.
func (k Kind) Mode() fs.FileMode {
	if k == Unit {
		return 0o644
	}
	return 0o600
}

// Preview returns the content without secrets: nothing for a key, and a configuration without the
// fields that may contain a token or a password.
func (f File) Preview() (string, error) {
	if f.Kind == Unit {
		return string(f.data), nil
	}
	if f.Kind != Configuration {
		return "", nil
	}
	doc, err := document.Parse(f.data)
	if err != nil {
		return "", err
	}
	doc = doc.Flatten()
	for _, url := range document.Get(doc.Root(), "notify.urls").Content {
		url.Value = "(redacted)"
	}
	for _, store := range document.Get(doc.Root(), "stores").Content {
		document.Get(store, "proxy").Value = "(redacted)"
	}
	text, err := doc.Text()
	return string(text), err
}

// IsCurrent reports whether the file on disk is in the desired state.
func (f File) IsCurrent() bool {
	info, err := os.Stat(f.Path)
	return err == nil && info.Mode().Perm()&^f.Kind.Mode() == 0 && f.hasContent()
}

func (f File) hasContent() bool {
	if f.Kind == UnlockKey {
		old, err := keyring.Read(f.Path)
		return err == nil && old.Equal(f.key)
	}
	old, err := textfile.Read(f.Path)
	return err == nil && bytes.Equal(old, f.data)
}

// Write writes the file durably. If it replaces a configuration, credentials or an unlock key, it
// returns the path at which it has kept the old file. It never replaces an identity.
func (f File) Write() (kept string, err error) {
	if f.hasContent() {
		return "", os.Chmod(f.Path, f.Kind.Mode())
	}
	if target, err := filepath.EvalSymlinks(f.Path); err == nil {
		f.Path = target
	}
	old, err := textfile.Read(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist), f.Kind == Identity && !f.replaces:
		return "", f.create()
	case err != nil:
		return "", err
	case f.Kind == UnlockKey:
		return keyring.Replace(f.Path, f.key)
	case f.Kind != Unit && f.Kind != Identity:
		kept = f.Path + ".old"
		if err := durable.WriteFile(kept, old, f.Kind.Mode()); err != nil {
			return "", err
		}
	}
	return kept, durable.WriteFile(f.Path, f.data, f.Kind.Mode())
}

func (f File) create() error {
	mkdir := durable.MkdirAll
	if f.Kind == Unit {
		mkdir = makePublicDir
	}
	if err := mkdir(filepath.Dir(f.Path)); err != nil {
		return err
	}
	if f.Kind == UnlockKey {
		return keyring.Write(f.Path, f.key)
	}
	return durable.CreateFile(f.Path, f.Kind.Mode(), func(w io.Writer) error {
		_, err := w.Write(f.data)
		return err
	})
}

func makePublicDir(dir string) error { return os.MkdirAll(dir, 0o755) }
