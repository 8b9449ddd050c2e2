package drills_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// wantVerified has swarmdr verify a drill's reports: on the host that ran the drill, on another host
// with and without a trusted signer, and after a byte is changed.
func wantVerified(f *e2e.Fixture, node, reports string, r drill.Report) {
	f.Helper()
	other := f.Others(node)[0]
	public := filepath.Join(f.Node(node).Dir(), "swarmdr/signing.pub")
	verifyDrill(f, 0, "VERIFIED: "+string(r.Snapshot), node)   // the latest report
	verifyDrill(f, 1, "drill.json", other, "--signer", public) // that host has no report
	for _, form := range []string{".json", ".xml", ".txt"} {
		verifyDrill(f, 0, "VERIFIED: "+string(r.Snapshot), node, reports+form)
		verifyDrill(f, 0, "VERIFIED: "+string(r.Snapshot), other, reports+form, "--signer", public)
		verifyDrill(f, 2, "no signer is trusted", other, reports+form)
	}
	verified := struct {
		SignedBy string       `json:"signed_by"`
		Proven   bool         `json:"proven"`
		Report   drill.Report `json:"report"`
	}{}
	f.Decode(f.On(node, "drill", "verify", reports+".json", "-o", "json"), &verified)
	if verified.SignedBy != "swarmdr/"+node || !verified.Proven || !verified.Report.Begun.Equal(r.Begun) || verified.Report.SHA256 != r.SHA256 {
		f.Errorf("verified %+v", verified)
	}

	text, err := os.ReadFile(reports + ".json")
	f.Check(err)
	f.Check(os.WriteFile(reports+".json", bytes.Replace(text, []byte(`"ok": true`), []byte(`"ok": null`), 1), 0o600))
	verifyDrill(f, 5, "the text was changed after swarmdr/"+node+" signed it", node, reports+".json")
	f.Check(os.WriteFile(reports+".json", text, 0o600))
	f.Check(os.Remove(reports + ".json.sig"))
	verifyDrill(f, 5, "not signed by a trusted signer", node, reports+".json")
}

func verifyDrill(f *e2e.Fixture, code int, words, node string, args ...string) {
	f.Helper()
	out, stderr, got := f.Try(node, append([]string{"drill", "verify"}, args...)...)
	if got != code || !strings.Contains(out+stderr, words) {
		f.Errorf("drill verify %q on %s: exit %d, want %d and %q\n%s%s", args, node, got, code, words, out, stderr)
	}
	f.WantNo(out + stderr)
}
