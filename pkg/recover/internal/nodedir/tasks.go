package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
)

// removeDamagedTasks removes a record of tasks that is empty or cut short, as after a
// full disk or a power cut. The engine does not start with a damaged record, and creates
// a new one if there is none.
func removeDamagedTasks(dir string) error {
	path := filepath.Join(dir, TasksFile)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if isIntact(path, info.Size()) {
		return nil
	}
	if err := os.Remove(path); err != nil {
		return fmt.Errorf("remove the damaged %s: %w", TasksFile, err)
	}
	return nil
}

// isIntact reads only the first pages: reading a page that is cut off would crash the
// process.
func isIntact(path string, size int64) bool {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return false
	}
	defer db.Close() //nolint:errcheck // read only
	tx, err := db.Begin(false)
	if err != nil {
		return false
	}
	defer tx.Rollback() //nolint:errcheck // read only
	return tx.Size() <= size
}
