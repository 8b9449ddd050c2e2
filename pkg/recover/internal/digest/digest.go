// Package digest computes the tokens with which the operator confirms a plan.
package digest

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"strings"
)

// Token hashes the facts that a plan depends on. The hash includes the names of struct types and their
// packages, so moving a type changes the tokens.
func Token(facts []any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", facts))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:10])
}
