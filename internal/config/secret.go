package config

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// credentialPrefix marks the name of a systemd credential.
const credentialPrefix = "credential:"

// agentCredentials is where systemd keeps the running agent's credentials. Root can
// read them.
const agentCredentials = "/run/credentials/swarmdr.service"

// ErrNoCredential is returned by SecretPath if the name is invalid, or if systemd gave
// the credential to neither this process nor the agent.
var ErrNoCredential = errors.New("no such credential")

// IsCredential reports whether file has the form credential:NAME.
func IsCredential(file string) bool { return strings.HasPrefix(file, credentialPrefix) }

// MemoryDir has the unlock keys that must not reach a disk. It is empty after a reboot.
const MemoryDir = "/run/swarmdr-keys"

// IsInMemory reports whether a file is in MemoryDir, below any root directory.
func IsInMemory(file string) bool { return strings.HasSuffix(filepath.Dir(file), MemoryDir) }

// SecretPath resolves credential:NAME to $CREDENTIALS_DIRECTORY/NAME, see
// systemd.exec(5). Without that variable, as in a shell, it uses the agent's
// credentials. It returns any other path unchanged.
func SecretPath(file string) (string, error) {
	name, ok := strings.CutPrefix(file, credentialPrefix)
	if !ok {
		return file, nil
	}
	if name == "" || filepath.Base(name) != name || name == ".." || name == "." {
		return "", fmt.Errorf("%s: %w", file, ErrNoCredential)
	}
	if dir := os.Getenv("CREDENTIALS_DIRECTORY"); dir != "" {
		return filepath.Join(dir, name), nil
	}
	return credentialIn(agentCredentials, name)
}

func credentialIn(dir, name string) (string, error) {
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s%s: %w in %s", credentialPrefix, name, ErrNoCredential, dir)
	}
	return path, nil
}

// ReadSecretFile resolves file with SecretPath and reads it.
func ReadSecretFile(file string) ([]byte, error) {
	path, err := SecretPath(file)
	if err != nil {
		return nil, err
	}
	return textfile.Read(path)
}

// RunSecretCommand returns a command's output. The error quotes neither stdout nor
// stderr: either may hold the secret.
func RunSecretCommand(ctx context.Context, argv []string) ([]byte, error) {
	var out limitedBuffer
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout = &out
	cmd.WaitDelay = time.Second // the command may leave children behind
	err := cmd.Run()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if len(out.text) > textfile.MaxSize {
		return nil, fmt.Errorf("%w: its output exceeds %d bytes", textfile.ErrTooLarge, textfile.MaxSize)
	}
	return out.text, err
}

// ReadURLs returns all URLs of the three sources. They are secrets. After an error, it still returns the URLs of the other sources.
func (n *Notify) ReadURLs(ctx context.Context) ([]string, error) {
	fromFile, fileErr := n.readURLsFile()
	fromCommand, commandErr := n.runURLsCommand(ctx)
	return slices.Concat(n.URLs, fromFile, fromCommand), errors.Join(fileErr, commandErr)
}

func (n *Notify) readURLsFile() ([]string, error) {
	if n.URLsFile == "" {
		return nil, nil
	}
	urls, err := readURLFile(n.URLsFile)
	if err != nil {
		return nil, fmt.Errorf("read notify.urls_file: %w", err)
	}
	return urls, nil
}

func (n *Notify) runURLsCommand(ctx context.Context) ([]string, error) {
	if len(n.URLsCommand) == 0 {
		return nil, nil
	}
	text, err := RunSecretCommand(ctx, n.URLsCommand)
	if err != nil {
		return nil, fmt.Errorf("run notify.urls_command: %w", err)
	}
	urls, err := URLLines(text)
	if err != nil {
		return nil, fmt.Errorf("output of notify.urls_command: %w", err)
	}
	return urls, nil
}

// ReadURL returns the URL, which is a secret.
func (h *Heartbeat) ReadURL() (string, error) {
	lines, err := readURLFile(h.URLFile)
	if err != nil {
		return "", fmt.Errorf("read the heartbeat's url_file of schedule %s: %w", h.Schedule, err)
	}
	if len(lines) != 1 {
		return "", fmt.Errorf("the heartbeat's url_file of schedule %s has %d lines, expected 1", h.Schedule, len(lines))
	}
	return lines[0], nil
}

// URLLines returns the URLs in a file, without blank lines and comments. An error names
// the line of a URL that is not UTF-8.
func URLLines(file []byte) ([]string, error) {
	var urls []string
	for number, line := range textfile.Lines(file) {
		if !utf8.ValidString(line) {
			return nil, &textfile.EncodingError{Line: number}
		}
		urls = append(urls, line)
	}
	return urls, nil
}

func readURLFile(file string) ([]string, error) {
	text, err := ReadSecretFile(file)
	if err != nil {
		return nil, err
	}
	return URLLines(text)
}

// limitedBuffer stops a command whose output exceeds the maximum size of a secret.
type limitedBuffer struct{ text []byte }

func (s *limitedBuffer) Write(p []byte) (int, error) {
	s.text = append(s.text, p...)
	if len(s.text) > textfile.MaxSize {
		return 0, textfile.ErrTooLarge
	}
	return len(p), nil
}
