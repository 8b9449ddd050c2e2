package durable

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// MaxState is the maximum size of a state file, in bytes. The journal of a recovery grows with the
// swarm.
const MaxState = 64 << 20

// ReadJSON reads a state file. It returns nil and no error if the file does not exist. The
// noun names the file in errors.
func ReadJSON[T any](path, noun string) (*T, error) {
	data, err := textfile.ReadUpTo(path, MaxState)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", noun, err)
	}
	value := new(T)
	if err := json.Unmarshal(data, value); err != nil {
		return nil, fmt.Errorf("read %s %s: %v", noun, path, err)
	}
	return value, nil
}

// WriteJSON replaces a state file, as WriteFile does. Only its owner can read the file.
func WriteJSON(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return WriteFile(path, data, 0o600)
}
