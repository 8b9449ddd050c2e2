package wire

import (
	"bytes"
	"strings"
)

// Redacted replaces secrets.
const Redacted = "(redacted)"

// secretPaths lists the fields that contain secrets, each by the end of its path
// in the JSON form of a message. * matches any one name, or any key of a map.
// Only * matches keys of maps.
func secretPaths() []string {
	return []string{
		"caKey", "signingCaKey", "joinTokens/*", // RootCA, RootRotation, CAConfig
		"unlockKeys/key", "networkBootstrapKeys/key", // Cluster, dispatcher
		"unlockKey", "token", // CA API: GetUnlockKeyResponse, IssueNodeCertificateRequest
		"data",         // SecretSpec, ConfigSpec, the secrets of AcceptancePolicy
		"registryAuth", // ContainerSpec.PullOptions
		"env",          // ContainerSpec
		// Free text, in which people keep passwords.
		"labels/*", "command", "args", "healthcheck/test", "driverAttachmentOpts/*",
		"logDriver/options/*", "driver/options/*", "templating/options/*",
		"volumeOptions/driverConfig/options/*", "externalCas/options/*",
		"volumeContext/*", "publishContext/*", "mountFlags", // CSI
		"@value", // payloads of plugins, in unknown formats
	}
}

// reserved is the prefix of labels that only Docker writes.
var reserved = []byte("com.docker.")

// forKey returns the shape of the value for one key of a map.
func (f *field) forKey(key []byte) *field {
	if f.shown != nil && bytes.HasPrefix(key, reserved) {
		return f.shown
	}
	return f
}

// IsSecret reports whether AppendJSON hides a value. path has the last three names of the path to its field, followed
// by /* for a map. key is the key in that map.
func IsSecret(path, key string) bool {
	path, isMap := strings.CutSuffix(path, "/*")
	names := strings.Split("//"+path, "/")
	names = names[len(names)-3:]
	f := &field{name: names[2], isMap: isMap}
	f.markSecret(place{grandparent: names[0], parent: names[1]}, formObject)
	return f.forKey([]byte(key)).secret
}

func isSecret(path ...string) bool {
	for _, secret := range secretPaths() {
		if endsIn(path, strings.Split(secret, "/")) {
			return true
		}
	}
	return false
}

func endsIn(path, names []string) bool {
	if len(names) > len(path) {
		return false
	}
	end := path[len(path)-len(names):]
	for i := range names {
		if names[i] != "*" && names[i] != end[i] {
			return false
		}
	}
	return true
}
