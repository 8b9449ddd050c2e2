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
	mailLine  = regexp.MustCompile(`(?m)^MAILTO=.*$`)
	firstJob  = regexp.MustCompile(`(?m)^(#.*\n)*[0-9]`)
	plainText = regexp.MustCompile(`^[\w \t@*/.,:=%+-]+$`)
)

// withCrontab puts the recipient and the jobs of an old manager into the shipped file. The old file itself may need programs that
// the new host lacks.
func withCrontab(shipped string, c kit.Crontab) string {
	mail := "MAILTO=" + cronValue(c.MailTo)
	if c.MailFrom != "" {
		mail += "\nMAILFROM=" + cronValue(c.MailFrom)
	}
	text := mailLine.ReplaceAllLiteralString(shipped, mail)

	mayBeCutShort := slices.ContainsFunc(c.Jobs, func(j kit.CronJob) bool { return !plainText.MatchString(j.Times + j.Command) })
	if mayBeCutShort || len(c.Jobs) == 0 || slices.Equal(c.Jobs, host.ParseCronJobs(shipped)) {
		return text
	}
	text = text[:firstJob.FindStringIndex(text)[0]]
	for _, j := range c.Jobs {
		command := "swarmdr " + strings.ReplaceAll(j.Command, "%", `\%`)
		if !slices.Contains(strings.Fields(command), "--quiet") {
			command = `out=$(` + command + ` 2>&1) || echo "$out"`
		}
		text += j.Times + "  root  " + command + "\n"
	}
	return text
}

func cronValue(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	if line == "" {
		return `""`
	}
	return line
}
