package cli

import (
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const noVolumesNote = "A snapshot has no data of volumes. `swarmdr volume backup` backs that up."

func printBackup(s *terminal.Streams, r *backup.Result, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	printNewSnapshot(s, r)
	fmt.Fprintln(s.Out, noVolumesNote)
	return nil
}

func printNewSnapshot(s *terminal.Streams, r *backup.Result) {
	c := r.Contents
	fmt.Fprintln(s.Out, r.Name)
	fmt.Fprintf(s.Out, "  %s copy of %s, index %d: %s\n", r.Mode, r.Hostname, c.Index, countObjects(c.Objects))
	if r.Mode == snapshot.Cold {
		fmt.Fprintf(s.Out, "  dockerd was down for %s\n", units.Seconds(time.Duration(r.DownMS)*time.Millisecond))
	}
	if c.Autolock {
		fmt.Fprintf(s.Out, "  needs the unlock key %s\n", c.KeyFingerprint)
	}
	fmt.Fprintf(s.Out, "  %s, decrypted, replayed, stored and read back\n", units.Size(r.SealedSize))
	for _, to := range r.Stores {
		state := "stored in"
		if to.Error != "" {
			state = "not stored in"
		}
		fmt.Fprintf(s.Out, "  %s %s\n", state, to.URL)
	}
	if r.Spooled {
		fmt.Fprintln(s.Out, "  kept in the spool until the next backup uploads it")
	}
}

func printRoll(s *terminal.Streams, r *backup.RollResult, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	t := terminal.NewTable(s.Out, "MANAGER", "STATE", "MODE", "DOWN", "TOOK", "SNAPSHOT")
	for _, m := range r.Managers {
		state := string(m.State)
		if m.State == backup.StateFailed && m.Up {
			state += ", up again"
		} else if m.State == backup.StateFailed {
			state += ", not known to be up"
		}
		t.Row(m.Hostname, state, string(m.Mode), formatSeconds(m.Down), formatSeconds(m.Took), m.Snapshot)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(s.Out, noVolumesNote)
	return nil
}

func formatSeconds(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return units.Seconds(d)
}
