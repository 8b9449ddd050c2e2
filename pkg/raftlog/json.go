package raftlog

import (
	"encoding/json"
	"fmt"

	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

// Redacted replaces secrets.
const Redacted = wire.Redacted

// IsSecret reports whether [Object.AppendJSON] hides a value. path has the last three names of the path to its field
// in the JSON form, followed by /* for a map, as in "task/container/labels/*". key is the key in that map.
func IsSecret(path, key string) bool { return wire.IsSecret(path, key) }

// AppendJSON appends the object in the JSON form of protobuf: fields in lowerCamelCase, enums as
// names, bytes in base64, 64-bit integers as strings, without fields that are zero. Secrets are
// [Redacted] unless reveal is true.
//
// Secrets are private keys, join tokens, unlock keys, gossip keys, the data of secrets and configs,
// registry auth, driver options except those of networks, payloads of plugins, and free text: values
// of environment variables and labels, commands, arguments and health checks. Docker's own labels are
// shown.
func (o Object) AppendJSON(dst []byte, reveal bool) ([]byte, error) {
	at := rank(o.Kind)
	if at < 0 || o.raw == nil {
		return dst, fmt.Errorf("encode %s: no value", o)
	}
	dst, err := kinds[at].shape().AppendJSON(dst, o.raw, reveal)
	if err != nil {
		return dst, fmt.Errorf("encode %s: %w", o, err)
	}
	return dst, nil
}

// JSON returns the result of AppendJSON as a tree of maps, slices, strings,
// numbers and booleans.
func (o Object) JSON(reveal bool) (map[string]any, error) {
	text, err := o.AppendJSON(nil, reveal)
	if err != nil {
		return nil, err
	}
	var tree map[string]any
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, fmt.Errorf("encode %s: %v", o, err)
	}
	return tree, nil
}
