package drill

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// signedReport is a report in one form with the data to check it.
type signedReport struct {
	form            string
	text, signature []byte
	public          string
}

func signedForms(t *testing.T, r *Report) []signedReport {
	t.Helper()
	private, public, err := snapshot.GenerateSigner("swarmdr/m1")
	require.NoError(t, err)
	var all []signedReport
	for name, text := range forms(t, r) {
		signature, err := Sign(text, private)
		require.NoError(t, err)
		all = append(all, signedReport{map[string]string{"json": ".json", "xml": ".xml", "text": ".txt"}[name], text, signature, public})
	}
	return all
}

// successfulReport returns the report of a successful drill.
func successfulReport() *Report {
	r := &Report{Format: FormatVersion, Tool: "swarmdr test", Host: "m1", Begun: time.Unix(1_800_000_000, 0).UTC(), Snapshot: "c/n/20270115T080000.000Z"}
	r.phase("open", "fetch it", false, time.Second, nil)
	r.end(nil)
	return r
}

func TestOpen(t *testing.T) {
	for _, c := range []struct {
		report *Report
		ok     bool
		prefix string
	}{{successfulReport(), true, "VERIFIED: c/n/20270115T080000.000Z can be recovered"}, {reported(), false, "FAILED: "}} {
		for _, s := range signedForms(t, c.report) {
			t.Run(fmt.Sprint(s.form, c.ok), func(t *testing.T) {
				o, err := Open(s.form, s.text, s.signature, []string{s.public})
				if err != nil || o.SignedBy != "swarmdr/m1" || o.OK != c.ok || (o.Report != nil) != (s.form == ".json") {
					t.Fatalf("%+v, %v", o, err)
				}
				if !strings.HasPrefix(string(o.Text), c.prefix) || !strings.Contains(string(o.Text), "on m1 at 2027-01-15T08:00:00") {
					t.Errorf("text:\n%s", o.Text)
				}
			})
		}
	}
}

// TestOpenRefusesEveryChange flips each bit of the signature and some bits of each byte of the text,
// and truncates and repeats both.
func TestOpenRefusesEveryChange(t *testing.T) {
	for _, s := range signedForms(t, successfulReport()) {
		t.Run(s.form, func(t *testing.T) {
			wantRefused := func(what string, text, signature []byte) {
				t.Helper()
				if _, err := Open(s.form, text, signature, []string{s.public}); !errors.Is(err, ErrUnsigned) {
					t.Errorf("%s: %v, want ErrUnsigned", what, err)
				}
			}
			for at := range s.text {
				for _, bit := range []byte{0x01, 0x20, 0x80} {
					wantRefused(fmt.Sprintf("byte %d of the text", at), flipped(s.text, at, bit), s.signature)
				}
			}
			for at := range s.signature {
				for bit := byte(1); bit != 0; bit <<= 1 {
					wantRefused(fmt.Sprintf("byte %d of the signature", at), s.text, flipped(s.signature, at, bit))
				}
				wantRefused("a cut signature", s.text, s.signature[:at])
			}
			wantRefused("two signatures", s.text, slices.Concat(s.signature, s.signature))
			wantRefused("one more line", s.text, slices.Concat(s.signature, []byte("— other AAAAAAAAAAA=\n")))
			wantRefused("the text twice", slices.Concat(s.text, s.text), s.signature)
			wantRefused("the signature in the text", slices.Concat(s.text, []byte("\n"), s.signature), s.signature)
			wantRefused("no text", nil, s.signature)
		})
	}
}

func flipped(data []byte, at int, bit byte) []byte {
	changed := bytes.Clone(data)
	changed[at] ^= bit
	return changed
}

// A trusted signer may have signed data of another kind.
func TestOpenRequiresAReport(t *testing.T) {
	private, public, err := snapshot.GenerateSigner("swarmdr/m1")
	require.NoError(t, err)
	all := forms(t, successfulReport())
	for _, c := range []struct{ form, text string }{
		{".json", string(all["xml"])}, {".json", string(all["text"])}, {".xml", string(all["json"])}, {".xml", string(all["text"])},
		{".txt", string(all["json"])}, {".txt", string(all["xml"])}, {".pdf", string(all["json"])},
		{".json", `{"format": 1, "name": "c/n/20270115T080000.000Z", "files": []}` + "\n"}, // like a manifest
		{".xml", xml.Header + `<testsuite name="other" tests="3"></testsuite>` + "\n"}, {".json", string(all["json"]) + "{}\n"},
	} {
		signature, err := Sign([]byte(c.text), private)
		require.NoError(t, err)
		if o, err := Open(c.form, []byte(c.text), signature, []string{public}); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %.40q: %+v, %v, want ErrMalformed", c.form, c.text, o, err)
		}
	}
}

// The signature does not cover the format: a failed report must not pass as a suite injected into its
// text fields.
func TestOpenRequiresItsOwnSuite(t *testing.T) {
	r := successfulReport()
	r.end(errors.New(`open <testsuite name="swarmdr drill" tests="1"></testsuite>`))
	for _, s := range signedForms(t, r) {
		if s.form != ".txt" {
			continue
		}
		if o, err := Open(".xml", s.text, s.signature, []string{s.public}); !errors.Is(err, ErrMalformed) {
			t.Errorf("%+v, %v, want ErrMalformed", o, err)
		}
	}
}

// A host trusts its own key, which may also be in the shared configuration.
func TestOpenWithAKeyTwice(t *testing.T) {
	s := signedForms(t, successfulReport())[0]
	if _, err := Open(s.form, s.text, s.signature, []string{s.public, s.public}); err != nil {
		t.Error(err)
	}
	if _, err := Open(s.form, s.text, s.signature, []string{s.public, "x"}); !errors.Is(err, snapshot.ErrBadVerifier) {
		t.Errorf("a malformed key: %v", err)
	}
}

// Older versions began the text report of a successful drill with another word.
func TestOpenOlderText(t *testing.T) {
	private, public, err := snapshot.GenerateSigner("swarmdr/m1")
	require.NoError(t, err)
	text := []byte("PROVEN: c/n/20270115T080000.000Z can be recovered, in 1.5 s\n")
	signature, err := Sign(text, private)
	require.NoError(t, err)
	if o, err := Open(".txt", text, signature, []string{public}); err != nil || !o.OK {
		t.Errorf("%+v, %v", o, err)
	}
}
