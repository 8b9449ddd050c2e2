package volumes

import (
	"errors"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// VolumeOptions are the options of a local volume. They are encrypted, because they may contain a password.
type VolumeOptions struct {
	Encrypted string `json:"encrypted"`
	// Directory is the one that the volume binds, if any.
	Directory string `json:"directory,omitempty"`
}

// EncryptOptions encrypts the options of a volume with the password of a repository.
func EncryptOptions(options map[string]string, password string) VolumeOptions {
	return VolumeOptions{Encrypted: encrypt(options, keyFor("options", password)), Directory: workload.BoundDirectory(options)}
}

// Decrypt reverses EncryptOptions. It refuses options that bind another directory than the one that a plan shows.
func (o VolumeOptions) Decrypt(password string) (options map[string]string, err error) {
	if !decrypt(o.Encrypted, keyFor("options", password), &options) || workload.BoundDirectory(options) != o.Directory {
		return nil, errors.New("its options in the backup are damaged")
	}
	return options, nil
}
