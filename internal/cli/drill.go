package cli

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type drillOptions struct {
	hostOptions
	latestOptions
	identityOptions
	outputOptions
	atOptions
	snapshot string
	dockerd  string
	reports  []string
	wait     time.Duration
	volumes  bool
	scratch  string
	services bool
	logs     bool
	start    drill.ServiceOptions
	inUnit   bool
	streams  string
}

func newDrillCommand(s *terminal.Streams) *cobra.Command {
	o := drillOptions{outputOptions: outputOptions{more: []string{"junit"}}, wait: 10 * time.Minute}
	c := &cobra.Command{
		Use:   "drill",
		Short: "Verify that a snapshot can be recovered, in an isolated sandbox",
		Long: `Recover the latest or the named snapshot, as "recover run --snapshot" does when
all managers are lost. Compare every object with the snapshot, and discard the
result. The command prints its verdict and a summary. Add --verbose for the duration
of each phase and the counts for each kind of object. Report files contain everything.

The drill runs its own dockerd in a network namespace with only a loopback, and
keeps all files in private memory. It has no contact with the swarm. It leaves no
process and no file behind, even if it is killed.

With --services, it restores the data as a recovery does, and starts each service that
has data, with its secrets and configs. The other services of its stack run too. A service
passes if its dump loads, its health check passes, it keeps running for 10 s, and the
command in its label swarmdr.drill.check succeeds. The tasks reach only each other, and
their mounts lead into scratch space. A service that needs the Docker socket, a system
path, a remote volume or other security settings is reported as not tested. A service with
cap_add starts without those capabilities, and is not tested if it then fails. Images come
from the backups or from this host's Docker. The tasks get a third of the available memory,
and their files get another third, or four fifths of the free space in --scratch.

With --volumes, the drill also restores the backups of data and images, and verifies every
file. It fails if a requested backup is missing, or if the swarm has data and no backup at
all. It does not load a dump into a database. The verdict names what was not covered.

It needs memory for twice the decrypted snapshot, plus what dockerd needs: 200 MiB
for a small swarm, ten to forty times the snapshot for a large one, more with many
tasks. A real recovery needs the same. The timeout grows with the log.

With --kit, the drill takes the stores, the credentials, the signers and the unlock
key from the recovery kit, and none of them from this host. So it also runs on a
machine outside the swarm. It fails if the kit cannot read the stored settings, or
does not trust the newest backups. It writes its report to the stores, where
"swarmdr status" on the managers finds it. If the unlock key is not stored, pass
your own copy with --unlock-key-file.

Without --kit, it uses --identity, or else drill.identity_file of the configuration.
If that file is a kit, the drill is a kit drill too. Otherwise it uses this host's
configuration and unlock key, and the report warns that they may be lost with the
managers.

With several stores the drill reads the one that "recover run" would try first, and
the report names it. --store selects another.

The report is signed with this host's signing key and kept in the state directory,
where quorum, metrics and the agent's status page find it. --report writes it to a
file that ends in .json, .xml (JUnit) or .txt, and its signature to FILE.sig.
Joined by an empty line, the two form a signed note, like a manifest.
"drill verify" checks it.
` + shippedHelp + drillExitHelp,
		Example: `  swarmdr drill --kit swarmdr-kit.txt
  swarmdr drill --snapshot latest --kit swarmdr-kit.txt --report /var/tmp/drill.json --report /var/tmp/drill.xml
  swarmdr drill --kit swarmdr-kit.txt -o json`,
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return o.Validate() },
		RunE:    func(c *cobra.Command, _ []string) error { return runDrill(c, s, &o) },
	}
	o.AddFlags(c)
	c.AddCommand(newDrillVerifyCommand(s))
	return c
}

const drillExitHelp = `
Exit codes:
  0    verified: the snapshot was recovered with every object
  1    failed
  2    bad usage or bad configuration
  3    refused: no manager could be recovered from this snapshot, or the sandbox was not isolated
  4    unlock key or identity missing or wrong
  5    the snapshot is damaged or not trusted, objects were not restored, or a service failed
  6    the store cannot be read
  130  interrupted
`

func (o *drillOptions) AddFlags(c *cobra.Command) {
	o.hostOptions.AddFlags(c, withKey|withStores|withKit)
	addFlags(c, &o.latestOptions, &o.identityOptions, &o.outputOptions, &o.atOptions)
	f := c.Flags()
	f.StringVar(&o.snapshot, "snapshot", "", "read the snapshot of this `NAME`, or latest")
	f.StringVar(&o.dockerd, "dockerd", "", "`PATH` of the dockerd to use (default: the one in PATH)")
	f.StringArrayVar(&o.reports, "report", nil, "write the report to this `FILE`, which ends in .json, .xml or .txt, and its signature to FILE.sig (repeatable)")
	durationVar(f, &o.wait, "wait", o.wait, "how long to wait for one manager")
	f.BoolVar(&o.volumes, "volumes", false, "also restore the newest backup of each service's data, and verify it")
	f.StringVar(&o.scratch, "scratch", "", "`DIRECTORY` for the files that --volumes and --services restore (default: private memory)")
	f.BoolVar(&o.services, "services", false, "also start the services that have data, on their restored data")
	f.StringArrayVar(&o.start.Names, "service", nil, "like --services, for the service `NAME` (repeatable)")
	f.StringArrayVar(&o.start.Stacks, "stack", nil, "like --services, for the stack `NAME` (repeatable)")
	f.BoolVar(&o.start.Pull, "pull", false, "pull missing images into this host's Docker, where they stay")
	f.BoolVar(&o.logs, "logs", false, "print the last output of each service that fails, which may contain secrets")
	durationVar(f, &o.start.Timeout, "start-timeout", 3*time.Minute, "how long a service may take to start and to pass its checks")
	f.BoolVar(&o.inUnit, "in-unit", false, "the drill already runs in its own unit")
	f.StringVar(&o.streams, "streams-from", "", "with --in-unit: receive the standard streams from this `SOCKET`")
	must(errors.Join(f.MarkHidden("in-unit"), f.MarkHidden("streams-from")))
}

func (o *drillOptions) Validate() error {
	for _, file := range o.reports {
		if !drill.IsReportFile(file) {
			return usagef("--report %s: the name must end in .json, .xml or .txt", file)
		}
	}
	o.services = o.services || len(o.start.Names)+len(o.start.Stacks) > 0
	switch {
	case o.scratch != "" && !o.volumes && !o.services:
		return usagef("--scratch needs --volumes or --services")
	case (o.start.Pull || o.logs) && !o.services:
		return usagef("--pull and --logs need --services")
	}
	return o.outputOptions.Validate()
}

func runDrill(c *cobra.Command, s *terminal.Streams, o *drillOptions) error {
	if !o.inUnit && drill.Sandboxed() {
		return drillInUnit(c, s)
	}
	if o.streams != "" {
		if err := dockerd.ReceiveStreams(o.streams); err != nil {
			return err
		}
	}
	if o.inUnit {
		if err := dockerd.ImportEnvironment(s.In); err != nil {
			return err
		}
		s.OpenErrorFile()
	}
	o.Version, o.Notice = version, notice(s)
	h, err := host.Open(o.Options)
	if err != nil {
		return err
	}
	if len(namedPoints(c)) > 0 {
		withKit, err := h.WithKit(c.Context(), o.kit(s))
		if err != nil {
			return err
		}
		if err := findPoints(c.Context(), s, withKit, c); err != nil {
			return err
		}
	}
	var services *drill.ServiceOptions
	if o.services {
		services = &o.start
		o.start.Scratch = o.scratch
	}
	if o.logs {
		o.start.Logs = s.Err
	}
	r, failed := drill.FromStore(c.Context(), h, drill.Request{
		Snapshot: host.SnapshotRef{Name: o.snapshot, Latest: o.Latest, At: o.at.PointInTime}, Keys: o.kit(s),
		Dockerd: o.dockerd, Wait: o.wait, Reports: o.reports, Volumes: o.volumes, Scratch: o.scratch, Services: services, Progress: s.Progress(),
		Earlier: agent.KnownDrills(c.Context(), h.Config),
	})
	if r == nil {
		return failed
	}
	if o.format == "table" && !s.Verbose {
		if s.Terminal { // below the progress
			s.Notice("")
		}
		return printDrillSummary(s, r, failed)
	}
	text, err := r.Encode(map[string]string{"table": ".txt", "json": ".json", "junit": ".xml"}[o.format])
	if err == nil {
		_, err = s.Out.Write(text)
	}
	return errors.Join(failed, err)
}

// printDrillSummary returns the drill's error, or only its exit code if the terminal already shows that error.
func printDrillSummary(s *terminal.Streams, r *drill.Report, failed error) error {
	isOnScreen := s.Terminal && s.Screen.Columns > 0
	if !isOnScreen || failed == nil || failed.Error() != r.Error || errors.Is(failed, context.Canceled) {
		_, err := io.WriteString(s.Out, formatDrill(s.Screen, r, ""))
		return errors.Join(failed, err)
	}
	if _, err := io.WriteString(s.Out, formatDrill(s.Screen, r, hint(failed))); err != nil {
		return errors.Join(failed, err)
	}
	s.ReportError(failed)
	return exitStatus{exitCode(failed)}
}
