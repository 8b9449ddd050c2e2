package setup_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func newKey(t *testing.T, letter string) unlock.Key {
	t.Helper()
	key, err := unlock.ParseKey("SWMKEY-1-" + strings.Repeat(letter, 43))
	require.NoError(t, err)
	return key
}

func newManager(t *testing.T, config string) *setup.Manager {
	t.Helper()
	m := &setup.Manager{ConfigPath: filepath.Join(t.TempDir(), "config.yaml"), Root: t.TempDir(), Config: []byte(config), UnlockKey: newKey(t, "A"), Signers: []string{"own"}}
	require.NoError(t, os.WriteFile(m.ConfigPath, m.Config, 0o600))
	return m
}

// apply writes the files that differ, and returns their names.
func apply(t *testing.T, m *setup.Manager, a setup.Answers) (p *setup.Plan, written string) {
	t.Helper()
	p, err := setup.NewPlan(*m, a)
	require.NoError(t, err)
	for _, f := range p.Files {
		if !f.IsCurrent() {
			_, err := f.Write()
			require.NoError(t, err)
			written += " " + filepath.Base(f.Path)
		}
	}
	m.Config = []byte(read(t, m.ConfigPath))
	return p, strings.TrimSpace(written)
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

func bucket() setup.Answers {
	return setup.Answers{Stores: []string{"s3://b/p"}, Region: "123", Credentials: []byte("s3cret"), Recipients: []string{"age1a"}, UnlockAtStart: new(true)}
}

func TestTwiceChangesNothing(t *testing.T) {
	m := newManager(t, "")
	if _, written := apply(t, m, bucket()); written != "s3-credentials unlock-key config.yaml" {
		t.Errorf("written: %s", written)
	}
	for _, a := range []setup.Answers{bucket(), {}, {Stores: bucket().Stores}} {
		if _, written := apply(t, m, a); written != "" {
			t.Errorf("written again: %s", written)
		}
	}
	m.UnlockKey = newKey(t, "E")
	p, written := apply(t, m, setup.Answers{})
	if kept, _ := filepath.Glob(p.Config.UnlockKeyFile + ".*"); written != "unlock-key" || len(kept) != 1 {
		t.Errorf("after a rotation: written %s, kept %v", written, kept)
	}
}

func TestKeepsWhatPeopleWrote(t *testing.T) {
	for form, text := range textforms.Encodings("# ours\nrecipients: [age1a] # of the safe\nnotify: {urls: ['generic://t0ken@chat']}\n") {
		m := newManager(t, string(text))
		p, _ := apply(t, m, setup.Answers{UnlockAtStart: new(true)})
		c, got := p.Config, string(m.Config)
		if !c.UnlockAtStart || !strings.Contains(got, "# ours") || !strings.Contains(got, "# of the safe") || read(t, m.ConfigPath+".old") != string(text) {
			t.Errorf("%s:\n%s", form, got)
		}
		if len(c.TrustedSigners) > 0 || c.Retention.Last > 0 || c.Agent.ShareSettings || len(c.Schedules) != 1 {
			t.Errorf("%s: it got more than the hot schedule:\n%s", form, got)
		}
		for _, f := range p.Files {
			if preview, err := f.Preview(); err != nil || strings.Contains(preview, "t0ken") || strings.Contains(preview, "SWMKEY") {
				t.Errorf("%s: the preview of %s shows a secret, or fails: %v", form, f.Path, err)
			}
		}
	}
}

func TestShare(t *testing.T) {
	first, answers := newManager(t, "state_dir: /first\ndrill: {identity_file: /first/identity}\n"), bucket()
	answers.Schedules = []string{"hot", "drill"}
	apply(t, first, answers)
	shared, err := document.Share(first.Config, []string{"learned"})
	require.NoError(t, err)
	if text := string(shared.Config); len(shared.Files) != 1 || strings.Contains(text, "/first") || strings.Contains(text, "unlock-key") {
		t.Errorf("%d files, and\n%s", len(shared.Files), text)
	}

	second := newManager(t, "agent: {socket: /second.sock}\n")
	second.Shared, second.Signers = &shared, []string{"second"}
	p, _ := apply(t, second, setup.Answers{})
	c, credentials := p.Config, filepath.Join(filepath.Dir(second.ConfigPath), "s3-credentials")
	if c.Stores[0].CredentialsFile != credentials || read(t, credentials) != "s3cret" || len(c.Schedules) != 1 || !c.UnlockAtStart ||
		c.Agent.Socket != "/second.sock" || !c.Agent.ShareSettings || !slices.Equal(c.TrustedSigners, []string{"own", "learned", "second"}) {
		t.Errorf("the second manager has\n%s", second.Config)
	}
}

func TestProtectedKeyIsNotWrittenInPlain(t *testing.T) {
	for _, source := range []string{"unlock_key_file: credential:key", "unlock_key_command: [vault]"} {
		shared, err := document.Share([]byte("recipients: [age1a]\n"+source), nil)
		require.NoError(t, err)
		m := newManager(t, "")
		m.Shared = &shared
		if _, err := setup.NewPlan(*m, setup.Answers{}); err == nil {
			t.Errorf("%s: no error", source)
		}
		if _, written := apply(t, m, setup.Answers{UnlockKeyFile: "credential:key"}); written != "config.yaml" {
			t.Errorf("%s: written: %s", source, written)
		}
	}
}

const withMergeKeys = `x-bucket: &bucket
  region: eu
  proxy: http://u:t0ken@p
  lock_mode: COMPLIANCE
  lock_for: 30d
x-job: &job {cron: "@daily", run: [backup]}
recipients: [age1a]
trust_managers: "true"
stores:
  - {<<: *bucket, url: "s3://b/1"}
  - &second
    <<: *bucket
    url: s3://b/2
schedules:
  - <<: *job
    name: a
`

func TestEditsMergeKeys(t *testing.T) {
	m := newManager(t, withMergeKeys)
	apply(t, m, setup.Answers{})
	if text := string(m.Config); !strings.Contains(text, "- <<: *job") || strings.Count(text, "<<: *bucket") != 2 || !strings.Contains(text, "- own") {
		t.Errorf("the aliases are lost, or the signer is missing:\n%s", text)
	}
	p, _ := apply(t, m, setup.Answers{Stores: []string{"s3://b/2"}, Region: "us"})
	if s := p.Config.Stores; len(s) != 1 || s[0].Region != "us" || s[0].LockMode != "compliance" || s[0].LockFor == 0 || p.Config.Schedules[0].Cron != "@daily" {
		t.Errorf("%+v from\n%s", p.Config, m.Config)
	}
	if _, written := apply(t, m, setup.Answers{Region: "us"}); written != "" {
		t.Errorf("written again: %s", written)
	}
	if text, err := p.Files[len(p.Files)-1].Preview(); err != nil || strings.Contains(text, "t0ken") {
		t.Errorf("preview: %v\n%s", err, text)
	}
}

func TestEditsAnchor(t *testing.T) {
	m := newManager(t, "recipients: [age1a]\nunlock_key_file: &k /old\ndrill: {identity_file: *k}\n")
	p, _ := apply(t, m, setup.Answers{UnlockKeyCommand: "cat - </k"})
	if p.Config.Drill.IdentityFile != "/old" {
		t.Errorf("got\n%s", m.Config)
	}
}

// Older releases read the shared settings too.
func TestSharesPlainYAML(t *testing.T) {
	shared, err := document.Share([]byte(withMergeKeys), nil)
	if text := string(shared.Config); err != nil || strings.ContainsAny(text, "&*<") || strings.Contains(text, "x-") ||
		strings.Count(text, "lock_mode: compliance") != 2 || !strings.Contains(text, "trust_managers: true") {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestWritesNoDoubtfulSetting(t *testing.T) {
	locked, open := newManager(t, ""), newManager(t, "agent: {listen: ''}\n")
	open.UnlockKey = unlock.Key{}
	for _, m := range []*setup.Manager{locked, open} {
		for _, a := range []setup.Answers{bucket(), {UnlockKeyCommand: "cat - </k"}} {
			apply(t, m, a)
			if got := config.Warnings("c", m.Config); len(got) > 0 {
				t.Errorf("%v in\n%s", got, m.Config)
			}
		}
	}
}

func TestStoreInAnotherSpellingKeepsItsSettings(t *testing.T) {
	m := newManager(t, "recipients: [age1a]\nstores: [{url: 's3://b/p', lock_mode: compliance, lock_for: 30d}]\n")
	p, _ := apply(t, m, setup.Answers{Stores: []string{"s3://b/p/"}})
	if stores := p.Config.Stores; len(stores) != 1 || stores[0].LockFor == 0 {
		t.Errorf("got %+v", stores)
	}
}
