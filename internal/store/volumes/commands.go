package volumes

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Commands are the labels of a dump, as the user has written them. They may contain passwords.
type Commands struct {
	Dump    string `json:"dump"`
	Restore string `json:"restore"`
}

const nonceSize = 24

func keyFor(purpose, password string) *[32]byte {
	return new(sha256.Sum256([]byte("swarmdr volume " + purpose + "\n" + password)))
}

func encrypt(value any, key *[32]byte) string {
	text, _ := json.Marshal(value) // it has only strings and bytes
	var nonce [nonceSize]byte
	_, _ = rand.Read(nonce[:]) // it never fails
	return base64.StdEncoding.EncodeToString(secretbox.Seal(nonce[:], text, &nonce, key))
}

func decrypt(encrypted string, key *[32]byte, value any) (ok bool) {
	data, err := base64.StdEncoding.DecodeString(encrypted)
	if err != nil || len(data) <= nonceSize {
		return false
	}
	text, ok := secretbox.Open(nil, data[nonceSize:], (*[nonceSize]byte)(data), key)
	return ok && json.Unmarshal(text, value) == nil
}

// EncryptCommands encrypts the commands of a dump with the password of a repository. So the node
// can repeat a dump after a deployment has dropped the labels, and the kit can restore it.
func EncryptCommands(c Commands, password string) string {
	return encrypt(c, keyFor("commands", password))
}

// ErrNoCommands means that the commands of a dump are neither in the labels nor in a backup.
var ErrNoCommands = errors.New("the commands of its dump are not known")

// DecryptCommands reverses EncryptCommands. It may return ErrNoCommands.
func DecryptCommands(encrypted, password string) (c Commands, err error) {
	if decrypt(encrypted, keyFor("commands", password), &c) {
		return c, nil
	}
	return c, fmt.Errorf("%w: add the labels %s and %s to the service", ErrNoCommands, workload.DumpLabel, workload.RestoreLabel)
}

// NodeSettings are what a host that replaces a node needs to continue its backups. They contain secrets.
type NodeSettings struct {
	BindPaths []string `json:"bind_paths,omitempty"`
	TaskBinds bool     `json:"task_binds,omitempty"`
	// Stores are a worker's stores, with its own credentials.
	Stores *document.Shared `json:"stores,omitempty"`
}

// EncryptSettings encrypts the settings of a node with the password of a repository.
func EncryptSettings(s NodeSettings, password string) string {
	return encrypt(s, keyFor("settings", password))
}

// DecryptSettings reverses EncryptSettings.
func DecryptSettings(encrypted, password string) (*NodeSettings, error) {
	s := &NodeSettings{}
	if !decrypt(encrypted, keyFor("settings", password), s) {
		return nil, errors.New("the settings of the node cannot be decrypted")
	}
	return s, nil
}
