package workload

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// RestoreCommand is a restore that swarmdr advises. Only Service is required.
type RestoreCommand struct {
	Service string
	// From and On are host names.
	From, On string
	// Mounts are paths in the container. Without any, the command replaces each mount that the service writes.
	Mounts  []string
	Suspect bool
	// At is when the backup had finished. With it, the command means the same after later backups.
	At time.Time
	// Extracts means that the files go to a directory, and replace nothing.
	Extracts bool
}

// String returns the command in backquotes.
func (c RestoreCommand) String() string { return c.Command().String() }

// Command implements remedy.Commander.
func (c RestoreCommand) Command() remedy.Command {
	command := remedy.Cmd("swarmdr volume restore", c.Service)
	add := func(flag, value string) {
		if value != "" {
			command = command.With(flag, value)
		}
	}
	add("--from", c.From)
	add("--on", c.On)
	for _, target := range c.Mounts {
		add("--mount", target)
	}
	if c.Suspect {
		command = command.With("--suspect")
	}
	if !c.At.IsZero() {
		add("--at", FormatAt(c.At))
	}
	if c.Extracts {
		add("--target", "DIRECTORY")
	} else {
		command = command.With("--keep-old")
	}
	return command.With("--kit", "FILE")
}

// FormatAt returns the value of --at that chooses a backup which has finished at that time.
func FormatAt(finished time.Time) string {
	roundedUp := finished.Add(time.Millisecond - 1).Truncate(time.Millisecond)
	return roundedUp.UTC().Format(time.RFC3339Nano)
}

// Targets returns the paths at which the containers have this data, each once.
func (s Service) Targets(data ...Data) (targets []string) {
	for _, d := range data {
		if m := s.MountOf(d); m.Source != "" {
			targets = append(targets, path.Clean(cmp.Or(m.Target, m.Source)))
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// Writes reports whether any mount of d is writable.
func (s Service) Writes(d Data) bool {
	return slices.ContainsFunc(s.MountsOf(d), func(m Mount) bool { return !m.ReadOnly })
}

// BelongsToOthers reports whether a service only reads data on a node, and another service writes it.
func (m *Model) BelongsToOthers(s Service, nodeID string, d Data) bool {
	return !s.Writes(d) && len(m.OtherWritersOf(s.Name, m.PlaceOf(s.Name, nodeID, d))) > 0
}

// LocalRestore returns the command for a service that lacks the data of its node. It leaves the shares alone, unless the service
// has nothing else.
func (m *Model) LocalRestore(serviceName string) RestoreCommand {
	c := RestoreCommand{Service: serviceName}
	s := m.service(serviceName)
	if s == nil || len(m.tied(s)) == len(s.data) {
		return c
	}
	local := slices.DeleteFunc(m.tied(s), func(d Data) bool { return !s.Writes(d) })
	if policy := m.Decide(s.Service).Policy; policy != nil {
		local = policy.Choose(local)
	}
	c.Mounts = s.Targets(local...)
	return c
}

// restoreFor returns the command that supplies what a hold waits for.
func (m *Model) restoreFor(s *service, h Hold) RestoreCommand {
	if len(h.Restoring) == 0 {
		return m.LocalRestore(s.Name)
	}
	return RestoreCommand{Service: s.Name, Mounts: h.Mounts[h.Restoring[0].To]}
}
