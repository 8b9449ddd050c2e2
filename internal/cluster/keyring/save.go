package keyring

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// EscrowName returns the file name for the escrow of a key.
func EscrowName(key unlock.Key) string { return "unlock-key-" + prefix(key) + ".age" }

// prefix returns the start of the fingerprint, enough to distinguish the keys of
// a swarm.
func prefix(key unlock.Key) string {
	return strings.TrimPrefix(key.Fingerprint(), "SHA256:")[:12]
}

// Escrow encrypts the key to recipients into a new file at path, reads it back and
// checks it. If the check fails, it removes the file. fs.ErrExist is in the
// error's tree if path exists.
func Escrow(path string, key unlock.Key, recipients []string) error {
	encrypted, err := key.Escrow(recipients)
	if err != nil {
		return err
	}
	if err := unlock.CheckEscrowFor(encrypted, key, recipients); err != nil {
		return fmt.Errorf("encrypt unlock key: %w", err)
	}
	return create(path, encrypted)
}

// Write writes the unencrypted key to a new file (0600) at path and reads it
// back. fs.ErrExist is in the error's tree if path exists.
func Write(path string, key unlock.Key) error {
	return create(path, []byte(key.Reveal()+"\n"))
}

func create(path string, data []byte) error {
	err := durable.CreateFile(path, 0o600, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
	if err != nil {
		return err
	}
	return readBack(path, data, durable.RemoveFile)
}

func readBack(path string, want []byte, undo func(string) error) error {
	got, err := textfile.Read(path)
	if err == nil && !bytes.Equal(got, want) {
		err = errors.New("the content differs from what was written")
	}
	if err != nil {
		return errors.Join(fmt.Errorf("read back %s: %w", path, err), undo(path))
	}
	return nil
}

// Replace writes the key to the file at path and keeps the old key in a file
// beside it, whose path it returns: older snapshots and managers that were down
// need it. If the file already has the new key, it changes nothing. Text around the key
// stays, as UTF-8.
func Replace(path string, key unlock.Key) (kept string, err error) {
	old, err := Read(path)
	if err != nil {
		return "", err
	}
	if old.Equal(key) {
		return "", nil
	}
	if kept, err = Keep(path, old); err != nil {
		return "", err
	}
	text, err := textfile.Read(path)
	if err != nil {
		return kept, fmt.Errorf("read unlock key: %w", err)
	}
	text = append(bytes.TrimSuffix(textfile.Normalize(text), []byte("\n")), '\n')
	if !bytes.Contains(text, []byte(old.Reveal())) {
		return kept, fmt.Errorf("replace the unlock key: %s has just changed", path)
	}
	text = bytes.ReplaceAll(text, []byte(old.Reveal()), []byte(key.Reveal()))
	if err := durable.WriteFile(path, text, 0o600); err != nil {
		return kept, err
	}
	return kept, readBack(path, text, func(string) error { return nil })
}

// Keep writes an old key into a file beside the key file at path, and returns its path.
func Keep(path string, old unlock.Key) (kept string, err error) {
	kept = path + "." + prefix(old)
	if err := Write(kept, old); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("keep the old unlock key: %w", err)
	}
	if again, err := Read(kept); err != nil || !again.Equal(old) {
		return "", fmt.Errorf("keep the old unlock key: %s contains a different key", kept)
	}
	return kept, nil
}

// Read reads a key file. Its error never quotes the content.
func Read(path string) (unlock.Key, error) {
	data, err := textfile.Read(path)
	if err != nil {
		return unlock.Key{}, fmt.Errorf("read unlock key: %w", err)
	}
	key, err := unlock.FindKey(data)
	if err != nil {
		return unlock.Key{}, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

// checkWritable fails if path exists or its directory does not accept files.
func checkWritable(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("create %s: %w", path, fs.ErrExist)
	}
	probe, err := durable.Scratch(filepath.Dir(path))
	if err != nil {
		return err
	}
	return probe.Close()
}
