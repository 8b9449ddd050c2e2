package setup

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// keysOnDisk returns the files outside /run that have an unlock key in plaintext.
func (m *fakeManager) keysOnDisk() (files []string) {
	require.NoError(m.t, fs.WalkDir(os.DirFS(m.root), ".", func(name string, _ fs.DirEntry, err error) error {
		if !strings.HasPrefix(name, "run/") && strings.Contains(m.read(name), "SWMKEY-1-") {
			files = append(files, name)
		}
		return err
	}))
	return files
}

func (m *fakeManager) setUpWith(a Answers) {
	m.t.Helper()
	a.Stores = []string{m.store}
	m.mustSetUp(Options{Answers: a})
}

// setUpAs103 leaves the present key and an earlier one on the disk, as release 103ffecc does after a rotation.
func (m *fakeManager) setUpAs103(a Answers) {
	a.UnlockAtStart = new(true)
	m.setUpWith(a)
	m.unlockKey = keyText("E")
	m.setUpWith(a)
	require.WriteFile(m.t, m.path(configFile), strings.Replace(m.read(configFile), "unlock_at_start: true\n", "", 1))
	if len(m.keysOnDisk()) != 2 {
		m.t.Fatalf("the disk has the keys %q", m.keysOnDisk())
	}
}

func TestKeyIsOnTheDiskOnlyOnRequest(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	for _, step := range []struct {
		name     string
		answers  Answers
		isOnDisk bool
	}{
		{"the default", Answers{}, false},
		{"--unlock-at-start", Answers{UnlockAtStart: new(true)}, true},
		{"a repetition", Answers{}, true},
		{"--unlock-at-start=false", Answers{UnlockAtStart: new(false)}, false},
		{"a named file", Answers{UnlockKeyFile: m.path(diskKeyFile)}, true},
		{"a repetition with that file", Answers{}, true},
	} {
		m.setUpWith(step.answers)
		if got := m.keysOnDisk(); slices.Equal(got, []string{diskKeyFile}) != step.isOnDisk || len(got) > 1 {
			t.Errorf("after %s, the disk has the keys %q", step.name, got)
		}
		if key, err := m.host().UnlockKey(t.Context()); err != nil || key.Reveal() != m.unlockKey {
			t.Errorf("after %s, the manager lacks its key: %v", step.name, err)
		}
	}
}

func TestRepeatedSetupMovesTheKeysIntoMemory(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	m.setUpAs103(Answers{})
	m.setUpWith(Answers{})
	inMemory, _ := filepath.Glob(m.path(keyFile) + "*")
	if got := m.keysOnDisk(); len(got) > 0 || len(inMemory) != 2 {
		t.Errorf("the disk has the keys %q, and the memory %q", got, inMemory)
	}
}

func TestLastCopyOfAKeyStays(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	m.setUpAs103(Answers{SeparateUnlockKey: new(true)})
	m.setUpWith(Answers{})
	if got := m.keysOnDisk(); len(got) != 2 || !strings.Contains(strings.Join(m.steps, "\n"), "has an unlock key in plaintext") {
		t.Errorf("the disk has the keys %q after %q", got, m.steps)
	}
}
