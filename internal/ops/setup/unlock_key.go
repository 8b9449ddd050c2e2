package setup

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const keyFileName = "unlock-key"

// diskKeyFile is where setup keeps the unlock key for unlock_at_start. Releases up to 103ffecc have always kept it there.
func (m Manager) diskKeyFile() string { return filepath.Join(filepath.Dir(m.ConfigPath), keyFileName) }

// memoryKeyFile differs for each configuration, because one host may run several dockerds.
func (m Manager) memoryKeyFile() string {
	name := keyFileName
	if m.ConfigPath != filepath.Join(m.Root, config.DefaultPath) {
		name += fmt.Sprintf("-%.4x", sha256.Sum256([]byte(m.ConfigPath)))
	}
	return filepath.Join(m.Root, config.MemoryDir, name)
}

func (e *editor) setKeySource() error {
	switch {
	case e.UnlockKeyCommand != "":
		document.Remove(e.root, "unlock_key_file")
		document.Set(e.root, "unlock_key_command", document.Sequence([]string{"sh", "-c", e.UnlockKeyCommand}))
	case e.UnlockKeyFile != "":
		document.Remove(e.root, "unlock_key_command")
		document.Set(e.root, "unlock_key_file", document.Scalar(e.UnlockKeyFile))
		if e.UnlockKeyFile == e.diskKeyFile() {
			document.Get(e.root, "unlock_key_file").LineComment = config.Intended
		}
	case e.UnlockKey.IsZero():
	case e.hasOwnKeyFile():
		e.chooseKeyFile()
	case e.Has("unlock_key_file"), e.Has("unlock_key_command"):
	case e.Shared != nil && e.Shared.KeyProtected:
		return fmt.Errorf("the other manager does not keep the unlock key in a plain file. Specify the key's source with --unlock-key-file or --unlock-key-command")
	default:
		e.chooseKeyFile()
	}
	return nil
}

// hasOwnKeyFile reports whether an earlier setup has chosen the file, and not the operator.
func (e *editor) hasOwnKeyFile() bool {
	field := document.Get(e.root, "unlock_key_file")
	return field.Value == e.memoryKeyFile() || (field.Value == e.diskKeyFile() && field.LineComment == "" && e.isOn("follow_unlock_key"))
}

func (e *editor) isOn(field string) (isOn bool) {
	return document.Get(e.root, field).Decode(&isOn) == nil && isOn
}

// chooseKeyFile keeps the key off the disk that it protects, unless the agent needs it after a reboot.
func (e *editor) chooseKeyFile() {
	path := e.memoryKeyFile()
	if e.isOn("unlock_at_start") {
		path = e.diskKeyFile()
	}
	if document.Get(e.root, "unlock_key_file").Value != path {
		document.Set(e.root, "unlock_key_file", document.Scalar(path))
	}
}

// followKey lets the agent update the key files that setup chooses, and no other.
func (e *editor) followKey() error {
	isOwn := slices.Contains([]string{e.diskKeyFile(), e.memoryKeyFile()}, document.Get(e.root, "unlock_key_file").Value)
	if isOwn && !e.Has("follow_unlock_key") {
		document.Set(e.root, "follow_unlock_key", document.Bool(true))
	}
	if e.UnlockKeyCommand != "" || config.IsCredential(e.UnlockKeyFile) {
		document.Remove(e.root, "follow_unlock_key")
	}
	return nil
}

// takeKeysAlong gives a new key file the earlier keys of the old one, which older snapshots and absent managers need.
func (r *run) takeKeysAlong(context.Context) error {
	path := r.plan.Config.UnlockKeyFile
	own := []string{r.manager.diskKeyFile(), r.manager.memoryKeyFile()}
	i := slices.Index(own, path)
	if i < 0 {
		return nil
	}
	for _, file := range keyring.Files(own[1-i]) {
		key, err := keyring.Read(file)
		if err != nil || key.Equal(r.manager.UnlockKey) { // removeKeysFromDisk reports a file without a key
			continue
		}
		if _, err := keyring.Keep(path, key); err != nil {
			return err
		}
	}
	return nil
}

// removeKeysFromDisk comes after the start of the agent, whose predecessor would write them again. It never removes the last copy of a key.
func (r *run) removeKeysFromDisk(ctx context.Context) error {
	if !config.IsInMemory(r.plan.Config.UnlockKeyFile) {
		return nil
	}
	hasRemoved := false
	for _, file := range keyring.Files(r.manager.diskKeyFile()) {
		key, err := keyring.Read(file)
		if err != nil {
			r.warnf("%v. Remove that file if you do not need it", err)
			continue
		}
		if !r.hasOtherCopy(ctx, key) {
			r.warnf("%s has an unlock key in plaintext, and stays because the recovery kit cannot supply that key. Keep a copy off the managers, and then delete the file", file)
			continue
		}
		if err := durable.RemoveFile(file); err != nil {
			return err
		}
		r.progressf("Removed", "%s, because the unlock key is now only in memory", file)
		r.result.Changed = true
		hasRemoved = true
	}
	if hasRemoved {
		r.warnf("images and freed blocks of this disk may still have the unlock key. Once you have run setup on each manager, run `swarmdr key rotate`")
	}
	return nil
}

// hasOtherCopy reads the stores again, unless the operator has confirmed a copy.
func (r *run) hasOtherCopy(ctx context.Context, key unlock.Key) bool {
	if history, err := keyring.Load(r.plan.Config.StateDir); err == nil {
		if e := history.Find(r.node.ClusterID, key.Fingerprint()); e != nil && !e.Copied.IsZero() {
			return true
		}
	}
	state, err := r.inspectKit(ctx, r.host.WithConfig(r.plan.Config), kitsync.Options{Cluster: r.node.ClusterID, Key: key})
	return err == nil && state != nil && state.HasKey && !state.OtherRecipients && !state.Outdated
}
