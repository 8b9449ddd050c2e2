package recover

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// compare checks that the recovered swarm has every object of the log, and none in an
// older version. New or newer objects are fine, because the swarm is in use. The version
// is the raft index of the last change, so objects with the same version are identical.
func (d *directory) compare(ctx context.Context) error {
	was, err := d.initialSwarm()
	if err != nil {
		return err
	}
	have, err := d.o.Gather.Survivor.Objects(ctx)
	if err != nil {
		return err
	}
	if lost := missingObjects(was.objects, have); len(lost) > 0 {
		return fmt.Errorf("%w: %s", ErrObjectsMissing, strings.Join(lost, ", "))
	}
	total := 0
	for _, versions := range was.objects {
		total += len(versions)
	}
	d.o.Progress(fmt.Sprintf("all %d objects are there, none older than in the log", total))
	return nil
}

// missingObjects returns the objects that are missing or older. The API reports no version for
// networks; that is version 0.
func missingObjects(want, have map[string]Versions) []string {
	var lost []string
	for kind, versions := range want {
		name := strings.TrimSuffix(kind, "s")
		for id, version := range versions {
			now, ok := have[kind][id]
			switch {
			case !ok:
				lost = append(lost, name+" "+id)
			case now != 0 && now < version:
				lost = append(lost, fmt.Sprintf("%s %s (version %d in the log, but %d in the swarm)", name, id, version, now))
			}
		}
	}
	slices.Sort(lost)
	return lost
}
