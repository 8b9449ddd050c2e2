package node

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func encryptOptions(sources []source, password string) map[string]volumes.VolumeOptions {
	all := map[string]volumes.VolumeOptions{}
	for _, s := range sources {
		if len(s.options) > 0 {
			all[s.Source] = volumes.EncryptOptions(s.options, password)
		}
	}
	return all
}

func (rs *restorer) volumeKey(t target) string { return rs.RestoreID + " " + t.Data.String() }

// checkRecordedPath keeps the backup of a compromised node from binding a directory of the system.
func (t target) checkRecordedPath() error {
	isSystem := workload.IsHostPath(t.path) || isWithinAny(t.path, []string{"/boot", "/etc", "/root", "/usr", "/var/lib/docker", "/var/log", "/var/spool"})
	if t.ByHand && t.isMissing && t.onHost && (isSystem || strings.Contains(t.path, "/.")) {
		return fmt.Errorf("it bound %s, which may belong to the system. If that is right, create the volume with `docker volume create` and its options", t.path)
	}
	return nil
}

// createByHand creates the volumes that a task would create without their options. It comes after the files, because
// a recovery takes a volume with options for one that has its data.
func (rs *restorer) createByHand(ctx context.Context, targets []target, j journal) (unseen error) {
	for _, t := range targets {
		if err := rs.createWithOptions(ctx, t, j); err != nil {
			return err
		}
		switch {
		case len(t.options) == 0:
			rs.step("warning: %s had options at its backup, but exists here without any, so its files are in Docker's data root", t.Data)
		case t.isTmpfs():
			rs.step("warning: %s is a tmpfs, so it is empty, as after each restart", t.Data)
			rs.result.Placed = append(rs.result.Placed, t.Data)
		case t.onDevice:
			unseen = errors.Join(unseen, fmt.Errorf("%s: %w", t.Data, rs.deviceError(t)))
		}
	}
	return unseen
}

func (l location) isTmpfs() bool { return l.options["type"] == "tmpfs" }

func (rs *restorer) deviceError(t target) error {
	return fmt.Errorf("its device is mounted only for a container, so swarmdr has neither read nor changed it. "+
		"If the service is held and has all its data, run `swarmdr services release %s --force`. "+
		"To get the backup in an ordinary volume, first run `docker volume rm %s && docker volume create %[2]s` on that host", rs.ServiceID, t.Source)
}

func (rs *restorer) createWithOptions(ctx context.Context, t target, j journal) error {
	if t.present || t.onDevice {
		j[rs.volumeKey(t)] = t.Source
		if err := rs.saveJournal(j); err != nil {
			return err
		}
	}
	if !t.isMissing {
		return nil
	}
	rs.step("creating %s with the options that it had", t.Data)
	v, err := rs.Engine.CreateVolume(ctx, t.Source, t.Options)
	if err == nil && len(v.Options) == 0 {
		err = fmt.Errorf("%s was created without its options meanwhile: remove it", t.Data)
	}
	return err
}
