package drill

import (
	"bytes"
	"encoding/xml"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Opened is a report with a valid signature.
type Opened struct {
	SignedBy string
	// OK means that the drill recovered the snapshot and restored all objects.
	OK bool
	// Text is the human-readable result.
	Text []byte
	// Report is nil for the forms .xml and .txt, which are incomplete.
	Report *Report
}

// Open checks the signature of a report and reads it. form is .json, .xml or .txt. The errors come
// from Verify and Parse.
func Open(form string, text, signature []byte, trusted []string) (*Opened, error) {
	signedBy, err := Verify(text, signature, trusted)
	if err != nil {
		return nil, err
	}
	o := &Opened{SignedBy: signedBy}
	switch form {
	case ".json":
		err = o.readJSON(text)
	case ".xml":
		err = o.readJUnit(text)
	case ".txt":
		err = o.readText(text)
	default:
		err = fmt.Errorf("%w: the format is not JSON, JUnit or text", ErrMalformed)
	}
	if err != nil {
		return nil, err
	}
	return o, nil
}

func (o *Opened) readJSON(text []byte) error {
	r, err := Parse(text)
	if err != nil {
		return err
	}
	o.OK, o.Text, o.Report = r.OK, r.Text(), r
	return nil
}

func (o *Opened) readText(text []byte) error {
	o.OK = bytes.HasPrefix(text, []byte(verified)) || bytes.HasPrefix(text, []byte(legacyVerified))
	o.Text = text
	if !o.OK && !bytes.HasPrefix(text, []byte(failed)) {
		return fmt.Errorf("%w: it does not begin with %s or %s", ErrMalformed, verified, failed)
	}
	return nil
}

func (o *Opened) readJUnit(text []byte) error {
	if !bytes.HasPrefix(text, []byte(xml.Header)) { // Unmarshal skips anything before the first element
		return fmt.Errorf("%w: the XML header is missing", ErrMalformed)
	}
	s := junitSuite{}
	if err := xml.Unmarshal(text, &s); err != nil {
		return fmt.Errorf("%w: %v", ErrMalformed, err)
	}
	if s.Name != suiteName || s.Tests == 0 {
		return fmt.Errorf("%w: it is a different test suite", ErrMalformed)
	}
	o.OK = s.Failures == 0
	o.Text = s.text()
	return nil
}

func (s *junitSuite) text() []byte {
	var b bytes.Buffer
	snapshot := "a snapshot"
	caution := ""
	for _, p := range s.Props {
		if p.Name == "snapshot" && p.Value != "" {
			snapshot = sanitize.Text(p.Value)
		}
		if p.Name == "caution" {
			caution = "caution   " + sanitize.Text(p.Value) + "\n"
		}
	}
	if s.Failures == 0 {
		fmt.Fprintf(&b, "%s%s can be recovered\n%s", verified, snapshot, caution)
	} else {
		fmt.Fprintf(&b, "%s%d of %d parts of the drill of %s\n", failed, s.Failures, s.Tests, snapshot)
	}
	fmt.Fprintf(&b, "drilled   on %s at %s UTC, in %s s\n", sanitize.Text(s.Host), sanitize.Text(s.At), sanitize.Text(s.Time))
	return b.Bytes()
}
