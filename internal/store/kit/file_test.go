package kit

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func sample(t testing.TB) (k *Kit, text string) {
	t.Helper()
	k, err := New("c1")
	require.NoError(t, err)
	identity, _, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	k.Identity = []byte(identity + "\n")
	k.Stores = []Store{
		{URL: "s3://backups/prod", Endpoint: "https://s3.example.com", AccessKey: "AKIA1", SecretKey: `se cret#>|[é]%41"–`, CA: bytes.Repeat([]byte("PEM\n"), 40)},
		{URL: "file:///mnt/my backups"},
	}
	file, err := k.Encode(nil)
	require.NoError(t, err)
	return k, string(file)
}

func rewrap(text, prefix string, width int) string {
	var b strings.Builder
	for flat := strings.Join(strings.Fields(text), " "); flat != ""; flat = flat[min(width, len(flat)):] {
		b.WriteString(prefix + flat[:min(width, len(flat))] + "\n")
	}
	return b.String()
}

func TestFileSurvivesItsWay(t *testing.T) {
	k, text := sample(t)
	quoted := "> > " + strings.ReplaceAll(text, "\n", "\n> > ")
	forms := textforms.All(text)
	for name, form := range map[string]string{
		"mailed":             "From: a@example.com\n\nHere [it] is:\n" + text + "\n-- \nGrüße\n",
		"quoted":             quoted,
		"quoted and sent":    text + "\nOn Monday, A wrote:\n" + quoted,
		"rewrapped":          rewrap(text, "> ", 37),
		"one line":           strings.ReplaceAll(text, "\n", " "),
		"without line ends":  strings.ReplaceAll(text, "\n", ""),
		"without # marks":    strings.ReplaceAll(text, "#", ""),
		"Markdown":           "```\n" + text + "```\n",
		"no-break spaces":    strings.ReplaceAll(text, " ", "\u00a0"),
		"invisible":          strings.ReplaceAll(text, "A", "A\u200b\u00ad"),
		"typeset":            strings.ReplaceAll(text, "-", "\u2011"),
		"with repeated link": strings.ReplaceAll(text, "https://s3.example.com", "https://s3.example.com<https://s3.example.com/>"),
	} {
		forms[name] = []byte(form)
	}
	for name, form := range forms {
		if got, err := Parse(form, nil); err != nil || !reflect.DeepEqual(got, k) {
			t.Errorf("%s: another kit, or the error %v", name, err)
		}
	}
	if ids, err := age.ParseIdentities(strings.NewReader(text)); err != nil || len(ids) != 1 {
		t.Errorf("age finds %d identities: %v", len(ids), err)
	}
}

// TestNoTypoIsMisread drops, replaces and swaps each character, and cuts the file there.
func TestNoTypoIsMisread(t *testing.T) {
	k, text := sample(t)
	for i := strings.Index(text, begin); i < len(text)-1; i++ {
		before, after := text[:i], text[i+1:]
		for _, typo := range []string{before, before + after, before + "x" + after, before + after[:1] + text[i:i+1] + after[1:]} {
			got, err := Parse([]byte(typo), nil)
			if err == nil && !reflect.DeepEqual(got, k) || err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotKit) {
				t.Fatalf("a typo at byte %d gives another kit, or the error %v", i, err)
			}
			if err != nil && (strings.Contains(err.Error(), "AGE-") || strings.Contains(err.Error(), "PRIVATE")) {
				t.Fatalf("a typo at byte %d: the error quotes the file", i)
			}
		}
	}
}

func TestFilesThatAreRefused(t *testing.T) {
	k, text := sample(t)
	_, other := sample(t)
	newer := k.fields()
	newer[0].value = "2"
	for name, c := range map[string]struct {
		file string
		want error
	}{
		"an identity":  {string(k.Identity), ErrNotKit},
		"two kits":     {text + other, ErrDamaged},
		"no anchor":    {encodeFields(k.fields()[:4]), ErrDamaged},
		"newer format": {encodeFields(newer), snapshot.ErrNewerFormat},
		"new field":    {encodeFields(append(k.fields(), field{"later", "x"})), nil},
	} {
		if _, err := Parse([]byte(c.file), nil); !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", name, err, c.want)
		}
	}
}

func passphrase(text string) func() ([]byte, error) {
	return func() ([]byte, error) { return []byte(text), nil }
}

func TestEncryptedFile(t *testing.T) {
	tier.Need(t, tier.Quick)
	k, _ := sample(t)
	file, err := k.Encode([]byte("open sesame\r\n"))
	require.NoError(t, err)
	if bytes.Contains(file, []byte("AGE-SECRET")) || bytes.Contains(file, []byte("backups")) {
		t.Error("the encrypted kit shows its content")
	}
	if got, err := Parse([]byte(rewrap(string(file), "> ", 50)), passphrase("open sesame")); err != nil || !reflect.DeepEqual(got, k) {
		t.Errorf("another kit, or the error %v", err)
	}
	if _, err := Parse(file, nil); !errors.Is(err, ErrNeedPassphrase) {
		t.Errorf("without a passphrase: %v", err)
	}
	if _, err := Parse(file, passphrase("wrong")); !errors.Is(err, ErrBadPassphrase) {
		t.Errorf("with a wrong passphrase: %v", err)
	}
	if _, err := k.Encode([]byte{}); err == nil {
		t.Error("an empty passphrase is accepted")
	}
}

func TestKitPrintsNoSecret(t *testing.T) {
	k, _ := sample(t)
	if got := fmt.Sprintf("%v %+v %#v", k, *k, k); got != strings.TrimSpace(strings.Repeat(redacted+" ", 3)) {
		t.Error("a kit prints its content")
	}
}

func FuzzParse(f *testing.F) {
	_, text := sample(f)
	f.Add([]byte(text))
	f.Fuzz(func(t *testing.T, file []byte) {
		if k, err := Parse(file, nil); err == nil && k.Verifier() == "" {
			t.Error("a kit without an anchor")
		}
	})
}

// FuzzEncode finds values that do not survive encoding and parsing.
func FuzzEncode(f *testing.F) {
	k, _ := sample(f)
	f.Add("END SWARMDR KIT", []byte("-----BEGIN OPENSSH PRIVATE KEY-----\n"))
	f.Add("ENDSWARMDRKIT BEGINSWARMDRKIT", []byte("x"))
	f.Fuzz(func(t *testing.T, secret string, identity []byte) {
		k.Stores[0].SecretKey, k.Identity = secret, identity
		file, err := k.Encode(nil)
		require.NoError(t, err)
		if got, err := Parse(file, nil); err != nil || got.Stores[0].SecretKey != secret {
			t.Errorf("%q does not survive: %v", secret, err)
		}
	})
}
