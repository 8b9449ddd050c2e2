package setup

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Handover is what a recovery passes to the setup of a host. It contains secrets.
type Handover struct {
	volumes.NodeSettings
	Cron *CronHandover `json:"cron,omitempty"`
}

// CronHandover is for a manager of a swarm without agents.
type CronHandover struct {
	Crontab kit.Crontab `json:"crontab"`
	// Settings are those that an agent would share. They are nil on the host that has the kit.
	Settings *document.Shared `json:"settings,omitempty"`
}

// ShareSettings returns the CronHandover.Settings of the manager that at names.
func ShareSettings(at host.Options) (*document.Shared, error) {
	h, err := host.Open(at)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Read(at.ConfigPath())
	if err != nil {
		return nil, err
	}
	signers, err := h.SavedSigners()
	if err != nil {
		return nil, err
	}
	settings, err := document.Share(text, signers)
	return &settings, err
}

// Endorse makes the kit, and so all managers, trust the Result.Signer of another manager. The kit stays on the manager that at names.
func Endorse(ctx context.Context, at host.Options, k *host.Kit, signer string) error {
	if !kit.IsVerifier(signer) {
		return errors.New("its setup has reported no signer: install the same version of swarmdr on both hosts")
	}
	h, err := host.Open(at)
	if err != nil {
		return err
	}
	defer h.Close()
	if _, err := kitsync.Sync(ctx, h, kitsync.Options{Anchor: k.Anchor, Identity: k.Identity, Signers: []string{signer}}); err != nil {
		return fmt.Errorf("make the recovery kit trust its backups: %w", err)
	}
	return nil
}

var (
	mailLine = regexp.MustCompile(`(?m)^MAILTO=.*$`)
	firstJob = regexp.MustCompile(`(?m)^(#.*\n)*[0-9]`)
)

// essentialJobs begin the commands that a manager needs, and that do no harm without the conditions of an old line.
var essentialJobs = []string{"backup --mode hot", "volume backup", "status"}

// withCrontab puts the recipient and the jobs of an old manager into the shipped file. It returns how many lines it has
// turned into comments, because they may need programs or files that the new host lacks.
func withCrontab(shipped string, c kit.Crontab) (text string, comments int) {
	mail := "MAILTO=" + cronValue(c.MailTo)
	if c.MailFrom != "" {
		mail += "\nMAILFROM=" + cronValue(c.MailFrom)
	}
	text = mailLine.ReplaceAllLiteralString(shipped, mail)
	usual := host.ParseCrontab(shipped).Jobs
	if len(c.Others) == 0 && slices.Equal(c.Jobs, usual) {
		return text, 0
	}

	text = text[:firstJob.FindStringIndex(text)[0]]
	others := slices.Clone(c.Others)
	for _, j := range c.Jobs {
		if startsWith("drill")(j) { // no identity is passed on
			others = append(others, cronLine(j))
		} else {
			text += cronLine(j) + "\n"
		}
	}
	for _, command := range essentialJobs {
		if !slices.ContainsFunc(c.Jobs, startsWith(command)) {
			text += cronLine(usual[slices.IndexFunc(usual, startsWith(command))]) + "\n"
		}
	}
	if len(others) > 0 {
		text += "# The old manager had these lines. Remove the # once this host has what they need.\n"
	}
	for _, line := range others {
		text += "#" + cronValue(line) + "\n"
	}
	return text, len(others)
}

func startsWith(command string) func(kit.CronJob) bool {
	return func(j kit.CronJob) bool { return strings.HasPrefix(j.Command, command) }
}

func cronLine(j kit.CronJob) string {
	command := "swarmdr " + strings.ReplaceAll(j.Command, "%", `\%`)
	if !slices.Contains(strings.Fields(command), "--quiet") {
		command = `out=$(` + command + ` 2>&1) || echo "$out"`
	}
	return j.Times + "  root  " + command
}

func cronValue(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	if line == "" {
		return `""`
	}
	return line
}
