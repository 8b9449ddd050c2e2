package web_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

func changed(r *health.Report, change func(*health.Report)) *health.Report {
	change(r)
	return r
}

func finds(f quorum.Finding) func(*health.Report) { return func(r *health.Report) { found(r, f) } }

func TestBannerAnswers(t *testing.T) {
	full := func(r *health.Report) {
		r.Local.Causes = health.FindingsOf("m1", []cause.Cause{{Status: quorum.StatusCritical, Text: "The disk is full.", Runbook: "disk-full"}})
	}
	shipped := func(s health.ShippingStore) func(*health.Report) {
		return func(r *health.Report) {
			r.Local.Shipping = &health.Shipping{Every: time.Second, Stores: []health.ShippingStore{s}}
		}
	}
	for name, c := range map[string]struct {
		report *health.Report
		want   []string
	}{
		"healthy":    {three(), []string{"ok : No problems found.", "safe? Yes. You can lose 1 more", "when? Yes, to the snapshot of", "3 h ago", "do? Nothing."}},
		"degraded":   {degraded(), []string{"warning : manager-3 is unreachable.", "safe? At risk.", "Follow the runbook manager-broken"}},
		"lost":       {lost(), []string{"critical : This manager cannot reach a quorum", "safe? Not from here. 1 of 3 managers reachable, 2 needed.", "may still have one", "surviving manager", "Follow the runbook quorum-lost"}},
		"leaderless": {leaderless(), []string{"safe? No."}},
		"slow":       {slow(), []string{"warning : The disk is slow on manager-1, manager-2 and manager-3.", "safe? Yes."}},
		"stale":      {stale(), []string{"safe? Unknown.", "when? Unknown.", "runbook agent-down"}},
		"unasked":    {fromLog(), []string{"safe? Unknown.", "when? Probably,", "The last drill failed"}},
		"single":     {one(), []string{"when? Not from a backup."}},
		"no store":   {unreachable(), []string{"warning : manager-2 is locked.", "when? Unknown. A store cannot be read."}},
		"remedy": {
			changed(three(), finds(*new(quorum.Findings).Add(quorum.StatusCritical, quorum.CodeKeyWrong, "m1", "m1's key is out of date").
				Fix(remedy.Run(remedy.Cmd("swarmdr setup").On("m1"))))),
			[]string{"critical : m1's key is out of date. Is the quorum safe? Yes.", "do? Run swarmdr setup on m1."},
		},
		"no escrow": {
			changed(three(), finds(quorum.Finding{Code: quorum.CodeNoEscrow, Text: "no copy of the key"})),
			[]string{"warning : No copy of the key.", "when? Probably,"},
		},
		"cause":          {changed(degraded(), full), []string{"warning : m1: The disk is full. Is", "Follow the runbook disk-full"}},
		"cause and lost": {changed(lost(), full), []string{"critical : This manager cannot reach a quorum", "do? m1: The disk is full.", "Follow the runbook disk-full", "Then see the runbook quorum-lost"}},
		"newest is bad":  {changed(three(), func(r *health.Report) { r.Snapshots[0].Proof = "bad" }), []string{"warning : The newest snapshot of manager-1 is bad.", "6 h ago"}},
		"all are bad":    {changed(three(), func(r *health.Report) { r.Snapshots = []health.Snapshot{{Proof: "bad"}} }), []string{"when? Not from the newest snapshot."}},
		"shipped":        {changed(three(), shipped(health.ShippingStore{Index: 9})), []string{"when? Yes, up to the last write."}},
		"shipped late":   {changed(three(), shipped(health.ShippingStore{Index: 9, Unshipped: 10 * time.Minute})), []string{"when? Yes, up to 20", "10 min ago"}},
		"unverified":     {changed(three(), shipped(health.ShippingStore{Index: 9, Unverified: true})), []string{"when? Yes, at least to the snapshot of"}},
	} {
		_, body := get(t, c.report)
		_, banner, _ := strings.Cut(body, "<h1")
		banner, _, _ = strings.Cut(banner, "</dl>")
		banner = strings.NewReplacer(" ,", ",", " .", ".").Replace(pageText(banner))
		for _, want := range c.want {
			if !strings.Contains(banner, want) {
				t.Errorf("%s: no %q in\n%s", name, want, banner)
			}
		}
	}
}

func TestSharedFindingIsOneLine(t *testing.T) {
	_, body := get(t, slow())
	if n := strings.Count(body, "<code>fsync-slow</code>"); n != 1 {
		t.Errorf("the finding is listed %d times", n)
	}
	for _, detail := range []string{"takes 33 ms", "takes 34 ms", "takes 35 ms"} {
		if !strings.Contains(pageText(body), detail) {
			t.Errorf("no %q in the details", detail)
		}
	}
}
