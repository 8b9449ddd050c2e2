package setup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/schedules"
)

// Cron describes what a manager without an agent needs until cron runs its jobs.
type Cron struct {
	// File is the file to install as host.CronFile. It is empty if that is done.
	File string
	// Lacks has a task for each program that cron needs, and that the host lacks.
	Lacks []string
	// HasMailer means that the host has a sendmail.
	HasMailer bool
	// NotSetUp names the other managers that have neither an agent nor a backup.
	NotSetUp []string
}

// cronFiles has the file beside the configuration, because the bare binary comes without examples. Only a recovery installs
// it too, and never in place of another.
func (r *run) cronFiles() []File {
	text := strings.Replace(schedules.Cron, "="+config.DefaultPath, "="+r.manager.ConfigPath, 1)
	example := File{Path: r.cronExample(), Kind: Unit, data: []byte(withSchedules(text, r.cronSchedules()))}
	if r.Cron == nil || r.systemd.existsIn(host.CronFile, "/") {
		return []File{example}
	}
	text, r.cronComments = withCrontab(text, r.Cron.Crontab)
	return []File{example, {Path: filepath.Join(r.systemd.root, host.CronFile), Kind: Unit, data: []byte(text)}}
}

func (r *run) cronExample() string { return filepath.Join(filepath.Dir(r.manager.ConfigPath), "cron") }

// findLacks names the recipient of the mail if the cron file is installed.
func (r *run) findLacks() (tasks []string, hasMailer bool) {
	isInstalled := func(program string) bool { return r.systemd.existsIn(program, searchPath...) }
	nobody := "nobody is notified"
	recipient := "ADDRESS"
	if c := r.host.Crontab(); c != nil && c.MailTo != "" {
		nobody = c.MailTo + " is not notified"
		recipient = sanitize.ShellWord(c.MailTo)
	}
	unit := "cron"
	if isInstalled("crond") || isInstalled("dnf") {
		unit = "crond"
	}

	if !isInstalled("swarmdr") {
		program, _ := os.Executable()
		tasks = append(tasks, "Put the program where cron finds it: `install "+sanitize.ShellWord(program)+" /usr/local/bin/swarmdr`.")
	}
	if !isInstalled("cron") && !isInstalled("crond") {
		tasks = append(tasks, fmt.Sprintf("%s has no cron, so it makes no further backups, and %s. Unless you will run the agent, install the package cron or cronie, "+
			"and run `systemctl enable --now %s`.", r.node.Hostname, nobody, unit))
	}
	if isInstalled("sendmail") {
		return tasks, true
	}
	// cronie looks for sendmail only when it starts.
	return append(tasks, fmt.Sprintf("%s cannot send cron's mail, so %s of its problems. Install a sendmail, such as msmtp-mta or postfix, and check MAILTO in %s. "+
		"Then restart cron, and send a test mail: `systemctl restart %s && echo 'Subject: test' | sendmail %s`.", r.node.Hostname, nobody, host.CronFile, unit, recipient)), false
}

// inspectCron sets Result.Cron, unless the operator runs the agent in another way.
func (r *run) inspectCron(ctx context.Context) error {
	if !r.NoAgent || r.host.HasAgentSocket() {
		return nil
	}
	c := &Cron{}
	r.result.Cron = c
	c.Lacks, c.HasMailer = r.findLacks()
	if !r.host.UsesCron() {
		c.File = r.cronExample()
	}
	if r.cronComments > 0 {
		r.warnf("%s of the old cron file may need what %s lacks. Review the comments at the end of %s there, because those jobs do not run",
			words.Count(r.cronComments, "line", "lines"), r.node.Hostname, host.CronFile)
	}
	if r.Cron != nil { // a recovery shows only the warnings of its hosts, and sets up the other managers itself
		for _, task := range c.Lacks {
			r.warnf("%s", task)
		}
		c.Lacks = nil
		return nil
	}

	store, err := r.host.WithConfig(r.plan.Config).Store()
	if err != nil {
		return err
	}
	for _, p := range r.others {
		names, err := snapshot.List(ctx, store, r.node.ClusterID+"/"+p.NodeID+"/")
		if err != nil {
			return err
		}
		if len(names) == 0 && slices.Contains(r.result.WithoutAgent, p.Hostname) {
			c.NotSetUp = append(c.NotSetUp, p.Hostname)
		}
	}
	return nil
}
