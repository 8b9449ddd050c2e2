// Package configcheck contains the configuration checks that depend on other packages: cron lines,
// stores, keys and the URLs of notifications.
//
// Only the agent, setup and "config check" run them. Other commands skip them, because an invalid cron
// line must not prevent a recovery.
package configcheck

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Values returns the checks that read no file. An agent refuses a configuration that fails any of
// them.
func Values() []config.Check {
	return []config.Check{Schedules, checkStores, checkRetention, Keys, Notify}
}

// Schedules checks cron lines, time zones and jitter, but not the commands.
func Schedules(c *config.Config, wrong func(field, text string)) {
	for i, s := range c.Schedules {
		at := fmt.Sprintf("schedules[%d].", i)
		if _, err := schedule.Parse("@daily", s.Zone); err != nil {
			wrong(at+"zone", err.Error())
		} else if s.Cron != "" {
			checkCron(s, at, wrong)
		}
	}
}

// checkCron refuses a jitter so long that runs would overtake each other.
func checkCron(s config.Schedule, at string, wrong func(field, text string)) {
	line, err := schedule.Parse(s.Cron, s.Zone)
	if err != nil {
		wrong(at+"cron", err.Error())
		return
	}
	shortest, _ := line.Gaps(time.Now())
	if jitter := time.Duration(s.Jitter); jitter > 0 && jitter >= shortest {
		wrong(at+"jitter", fmt.Sprintf("%s is as long as the time between two runs, %s", s.Jitter, config.Duration(shortest)))
	}
}

func checkStores(c *config.Config, wrong func(field, text string)) {
	for i, store := range c.Stores {
		if _, err := host.OpenStore(store); err != nil {
			wrong(fmt.Sprintf("stores[%d]", i), err.Error())
		}
	}
}

func checkRetention(c *config.Config, wrong func(field, text string)) {
	checkCounts("retention.", c.Retention, wrong)
	checkCounts("volumes.retention.", c.Volumes.Retention, wrong)
}

func checkCounts(at string, r config.Retention, wrong func(field, text string)) {
	counts := map[string]int{"last": r.Last, "hourly": r.Hourly, "daily": r.Daily, "weekly": r.Weekly, "monthly": r.Monthly, "yearly": r.Yearly}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		if counts[name] < 0 {
			wrong(at+name, fmt.Sprintf("%d: must be 0 or more. To keep all, set a large number", counts[name]))
		}
	}
}

// Keys checks recipients and trusted signers.
func Keys(c *config.Config, wrong func(field, text string)) {
	if c.Shipping.Every > 0 && len(c.Recipients) == 0 {
		wrong("shipping.every", "shipping needs recipients to encrypt the log to")
	}
	if _, err := snapshot.ParseRecipients(c.Recipients); errors.Is(err, snapshot.ErrMixedRecipients) {
		wrong("recipients", err.Error())
	}
	for i, name := range c.Recipients {
		if _, err := snapshot.ParseRecipients([]string{name}); err != nil {
			wrong(fmt.Sprintf("recipients[%d]", i), err.Error())
		}
	}
	if err := snapshot.CheckVerifiers([]string{c.Kit.Anchor}); err != nil && c.Kit.Anchor != "" {
		wrong("kit.anchor", err.Error())
	}
	for i, name := range c.TrustedSigners {
		if err := snapshot.CheckVerifiers([]string{name}); err != nil {
			wrong(fmt.Sprintf("trusted_signers[%d]", i), err.Error())
		}
	}
}

// Notify checks the URLs in the configuration, not those in files.
func Notify(c *config.Config, wrong func(field, text string)) {
	if len(c.Notify.On) == 0 {
		wrong("notify.on", "the list is empty. Omit it to get all notifications, or omit the URLs to get none")
	}
	for i, url := range c.Notify.URLs {
		if err := notify.CheckURL(url); err != nil {
			wrong(fmt.Sprintf("notify.urls[%d]", i), err.Error())
		}
	}
}
