package packaging

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
)

const (
	docDir     = "share/doc/swarmdr"
	exampleDir = docDir + "/examples"
)

// staged maps files of the checkout to directories below /usr. Patterns skip directories.
var staged = []struct{ pattern, dir string }{
	{"schedules/systemd/*.service", "lib/systemd/system"},
	{"schedules/systemd/*.timer", "lib/systemd/system"},
	{"schedules/systemd/*.conf", exampleDir},
	{"schedules/*.yaml", exampleDir},
	{"schedules/cron.d/swarmdr", exampleDir + "/cron.d"},
	{"schedules/README.md", exampleDir},
	{"schedules/prometheus/*.rules.yaml", exampleDir},
	{"schedules/grafana/*.json", exampleDir},
	{"internal/dev/packaging/copyright", docDir},
	{"internal/dev/packaging/deb/lintian/swarmdr", "share/lintian/overrides"},
	{"README.md", docDir},
	{"CHANGELOG.md", docDir},
	{"CONTRIBUTING.md", docDir},
	{"docs/*.md", docDir},
	{"docs/*.png", docDir},
	{"docs/runbooks/*.md", docDir + "/runbooks"},
}

// stage writes to dir the files that a package installs below /usr.
func (r *Release) stage(dir, program string) error {
	binary, err := os.ReadFile(program)
	if err != nil {
		return fmt.Errorf("stage: %w", err)
	}
	files := map[string][]byte{
		"bin/swarmdr":               binary,
		docDir + "/licenses.txt":    r.licenses,
		exampleDir + "/config.yaml": []byte(config.Reference()),
	}
	if err := r.fromCheckout(files); err != nil {
		return err
	}
	if err := r.fromShare(files); err != nil {
		return err
	}
	for name, data := range files {
		if err := writeStaged(filepath.Join(dir, name), data); err != nil {
			return err
		}
	}
	return setTimes(dir, r.Date)
}

func (r *Release) fromCheckout(files map[string][]byte) error {
	places := map[string]string{}
	for _, s := range staged {
		paths, err := fs.Glob(os.DirFS(r.Source), s.pattern)
		if err != nil || len(paths) == 0 {
			return fmt.Errorf("stage %s: %d files, %v", s.pattern, len(paths), err)
		}
		for _, path := range paths {
			places[path] = filepath.Join(s.dir, filepath.Base(path))
		}
	}
	return r.readLinked(places, files)
}

// fromShare compresses man pages, as both distributions require.
func (r *Release) fromShare(files map[string][]byte) error {
	for name, text := range r.Share {
		data := []byte(text)
		if strings.HasPrefix(name, "man/") {
			name += ".gz"
			var b bytes.Buffer
			w, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
			if err != nil {
				return fmt.Errorf("stage %s: %v", name, err)
			}
			_, err = w.Write(data)
			if err := errors.Join(err, w.Close()); err != nil {
				return fmt.Errorf("stage %s: %v", name, err)
			}
			data = b.Bytes()
		}
		files["share/"+name] = data
	}
	return nil
}

// writeStaged sets the mode explicitly, because of the umask.
func writeStaged(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("stage: %w", err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		return fmt.Errorf("stage: %w", err)
	}
	return os.Chmod(path, fileMode(path))
}

func fileMode(path string) fs.FileMode {
	if filepath.Base(filepath.Dir(path)) == "bin" {
		return 0o755
	}
	return 0o644
}

func setTimes(dir string, at time.Time) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if err := os.Chmod(path, 0o755); err != nil {
				return err
			}
		}
		return os.Chtimes(path, at, at)
	})
}
