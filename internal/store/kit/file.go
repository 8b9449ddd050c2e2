package kit

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Errors of Parse. None quotes the file.
var (
	ErrNotKit         = errors.New("the file is not a recovery kit")
	ErrDamaged        = errors.New("the recovery kit is damaged")
	ErrNeedPassphrase = errors.New("the recovery kit needs its passphrase")
	ErrBadPassphrase  = errors.New("the passphrase does not decrypt the recovery kit")
)

const (
	begin, end = "BEGIN SWARMDR KIT", "END SWARMDR KIT"
	format     = "1"
	lineWidth  = 72
)

const explanation = `swarmdr recovery kit for the Docker Swarm %s
Keep it off the swarm, in two places. Whoever has it and can read the
store can read all secrets of the swarm.

If all managers are lost, install Docker, swarmdr and restic on a new
host for each lost manager and worker. On one that can reach the
others with ssh, run:
  swarmdr recover plan --kit THIS-FILE
It asks for the hosts, shows its plan, and runs it if you agree.
To test this file: swarmdr drill --kit THIS-FILE
`

type field struct{ name, value string }

// Encode returns the kit file. Without a passphrase it is also an age identity file, because
// everything but the identity is a comment.
func (k *Kit) Encode(passphrase []byte) ([]byte, error) {
	fields := k.fields()
	if passphrase != nil {
		to, err := snapshot.PassphraseRecipient(passphrase)
		if err != nil {
			return nil, err
		}
		encrypted, err := encrypt([]byte(encodeFields(fields)), to)
		if err != nil {
			return nil, err
		}
		fields = []field{{"format", format}, {"encrypted", base64.StdEncoding.EncodeToString(encrypted)}}
	}
	var b strings.Builder
	for line := range strings.Lines(fmt.Sprintf(explanation, k.Cluster) + "\n") {
		b.WriteString(strings.TrimSpace("# "+line) + "\n")
	}
	for _, recipient := range k.Recipients {
		fmt.Fprintf(&b, "# recipient: %s\n", escape(recipient))
	}
	return []byte(b.String() + encodeFields(fields)), nil
}

func (k *Kit) fields() []field {
	all := []field{{"format", format}, {"cluster", k.Cluster}, {"created", k.Created.Format(time.RFC3339)}}
	for _, s := range k.Stores {
		all = append(all, field{"store", s.URL}, field{"endpoint", s.Endpoint}, field{"region", s.Region}, field{"path-style", s.PathStyle},
			field{"access-key", s.AccessKey}, field{"secret-key", s.SecretKey}, field{"ca", base64.StdEncoding.EncodeToString(s.CA)})
	}
	all = append(all, field{"anchor", k.Anchor})
	var identities []field
	for _, line := range textfile.Lines(k.Identity) {
		if !ageIdentity.MatchString(line) {
			identities = []field{{"identity-file", base64.StdEncoding.EncodeToString(k.Identity)}}
			break
		}
		identities = append(identities, field{"identity", line})
	}
	return slices.DeleteFunc(append(all, identities...), func(f field) bool { return f.value == "" })
}

var ageIdentity = regexp.MustCompile(`^AGE-[A-Z0-9._+-]+$`)

func encodeFields(fields []field) string {
	var b strings.Builder
	b.WriteString("# " + begin + "\n")
	for _, f := range append(slices.Clone(fields), field{"check", checksum(fields)}) {
		if f.name == "identity" {
			fmt.Fprintf(&b, "# [identity]\n%s\n", f.value)
			continue
		}
		line := "# [" + f.name + "] " + escape(f.value)
		for ; len(line) > lineWidth; line = "#   " + line[lineWidth:] {
			b.WriteString(line[:lineWidth] + "\n")
		}
		b.WriteString(line + "\n")
	}
	return b.String() + "# " + end + "\n"
}

// escape percent-encodes the characters that Parse ignores or treats as syntax.
func escape(value string) string {
	var b strings.Builder
	for _, c := range []byte(value) {
		if c <= ' ' || c > '~' || strings.IndexByte(`%#<>[]|"'`+"`", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return strings.ReplaceAll(b.String(), "SWARMDRKIT", "SWARMDR%4BIT") // it would end the kit
}

func checksum(fields []field) string {
	sum := sha256.New()
	for _, f := range fields {
		fmt.Fprintf(sum, "[%s]%s", f.name, escape(f.value))
	}
	return fmt.Sprintf("%.4x", sum.Sum(nil))
}

var (
	// Mail programs repeat a link in angle brackets.
	repeatedLink = regexp.MustCompile(`<[a-z0-9]+:[^<>\s]*>`)
	block        = regexp.MustCompile(compact(begin) + `(.*?)` + compact(end))
	fieldSyntax  = regexp.MustCompile(`\[([^\[\]]*)\]([^\[]*)`)
)

// compact removes what mail, password managers and editors add or change: white space, invisible
// characters, and the marks of comments and quotations. It also undoes typographic hyphens.
func compact(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Pd, r) {
			return '-'
		}
		if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == unicode.ReplacementChar || strings.ContainsRune("#>|", r) {
			return -1
		}
		return r
	}, repeatedLink.ReplaceAllString(text, ""))
}

// IsKit reports whether a file contains a kit, which may be damaged.
func IsKit(file []byte) bool {
	return strings.Contains(compact(string(textfile.Normalize(file))), compact(begin))
}

// Parse reads a kit, and ignores the text around it. It calls passphrase, which may be nil, only if
// the kit is encrypted. It may return one of the errors declared above, an error from passphrase, or
// snapshot.ErrNewerFormat.
func Parse(file []byte, passphrase func() ([]byte, error)) (*Kit, error) {
	fields, err := parseFields(file)
	if err != nil {
		return nil, err
	}
	if last := fields[len(fields)-1]; last.name == "encrypted" {
		if fields, err = decryptFields(last.value, passphrase); err != nil {
			return nil, err
		}
	}
	k := &Kit{}
	for _, f := range fields {
		if err := k.set(f); err != nil {
			return nil, fmt.Errorf("%w: its field %s is malformed", ErrDamaged, f.name)
		}
	}
	if k.Verifier() == "" || k.Cluster == "" || len(k.Stores) == 0 {
		return nil, fmt.Errorf("%w: the cluster, the anchor or a store is missing", ErrDamaged)
	}
	return k, nil
}

// parseFields returns at least one field. A mail may quote the same kit several times.
func parseFields(file []byte) (fields []field, err error) {
	if !IsKit(file) {
		return nil, ErrNotKit
	}
	blocks := block.FindAllStringSubmatch(compact(string(textfile.Normalize(file))), -1)
	if len(blocks) == 0 {
		return nil, fmt.Errorf("%w: it is truncated before the line %s", ErrDamaged, end)
	}
	if slices.ContainsFunc(blocks, func(b []string) bool { return b[1] != blocks[0][1] }) {
		return nil, fmt.Errorf("%w: the file has several different kits", ErrDamaged)
	}
	for _, match := range fieldSyntax.FindAllStringSubmatch(blocks[0][1], -1) {
		value, _ := url.PathUnescape(match[2]) // the checksum detects any error
		fields = append(fields, field{match[1], value})
	}
	last := len(fields) - 1
	if last < 1 || fields[last] != (field{"check", checksum(fields[:last])}) {
		return nil, fmt.Errorf("%w: the checksum does not match, so a character is missing or mistyped", ErrDamaged)
	}
	if fields[0] != (field{"format", format}) {
		return nil, fmt.Errorf("the recovery kit: %w", snapshot.ErrNewerFormat)
	}
	return fields[:last], nil
}

func decryptFields(value string, passphrase func() ([]byte, error)) ([]field, error) {
	encrypted, err := base64.StdEncoding.DecodeString(value)
	if err != nil {
		return nil, ErrDamaged
	}
	if passphrase == nil {
		return nil, ErrNeedPassphrase
	}
	secret, err := passphrase()
	if err != nil {
		return nil, err
	}
	ids, err := snapshot.PassphraseIdentity(secret)
	if err != nil {
		return nil, err
	}
	plain, err := decrypt(encrypted, ids)
	if err != nil {
		return nil, ErrBadPassphrase // the checksum rules out damage
	}
	return parseFields(plain)
}

// set ignores unknown fields, which a later release may add.
func (k *Kit) set(f field) (err error) {
	store := &Store{}
	if len(k.Stores) > 0 {
		store = &k.Stores[len(k.Stores)-1]
	}
	texts := map[string]*string{
		"cluster": &k.Cluster, "anchor": &k.Anchor, "endpoint": &store.Endpoint, "region": &store.Region,
		"path-style": &store.PathStyle, "access-key": &store.AccessKey, "secret-key": &store.SecretKey,
	}
	switch f.name {
	case "created":
		k.Created, err = time.Parse(time.RFC3339, f.value)
	case "store":
		k.Stores = append(k.Stores, Store{URL: f.value})
	case "ca":
		store.CA, err = base64.StdEncoding.DecodeString(f.value)
	case "identity":
		k.Identity = append(k.Identity, f.value+"\n"...)
	case "identity-file":
		k.Identity, err = base64.StdEncoding.DecodeString(f.value)
	default:
		if text := texts[f.name]; text != nil {
			*text = f.value
		}
	}
	return err
}
