package volumes

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Commands are the labels of a dump, as the user has written them. They may contain passwords.
type Commands struct {
	Dump    string `json:"dump"`
	Restore string `json:"restore"`
}

const nonceSize = 24

func commandsKey(password string) *[32]byte {
	return new(sha256.Sum256([]byte("swarmdr volume commands\n" + password)))
}

// EncryptCommands returns the value of Backup.Commands for the password of a repository. So the node
// can repeat a dump after a deployment has dropped the labels, and the kit can restore it.
func EncryptCommands(c Commands, password string) string {
	text, _ := json.Marshal(c) // it has only strings
	var nonce [nonceSize]byte
	_, _ = rand.Read(nonce[:]) // it never fails
	return base64.StdEncoding.EncodeToString(secretbox.Seal(nonce[:], text, &nonce, commandsKey(password)))
}

// ErrNoCommands means that the commands of a dump are neither in the labels nor in a backup.
var ErrNoCommands = errors.New("the commands of its dump are not known")

// DecryptCommands reverses EncryptCommands. It may return ErrNoCommands.
func DecryptCommands(encrypted, password string) (c Commands, err error) {
	data, err := base64.StdEncoding.DecodeString(encrypted)
	if err == nil && len(data) > nonceSize {
		if text, ok := secretbox.Open(nil, data[nonceSize:], (*[nonceSize]byte)(data), commandsKey(password)); ok {
			return c, json.Unmarshal(text, &c)
		}
	}
	return c, fmt.Errorf("%w: add the labels %s and %s to the service", ErrNoCommands, workload.DumpLabel, workload.RestoreLabel)
}
