package agent

import (
	"testing"
	"testing/fstest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestKitObserver(t *testing.T) {
	r := newRig(t)
	a := r.ready()
	kit := &quorum.Kit{Anchor: "anchor", Read: 1, HasSettings: true}
	r.setAnswer(topicKit, Observed{Kit: kit, Drill: &health.Drill{At: time.Now(), OK: true, Host: "laptop"}})
	a.kit.refresh(t.Context())
	a.afterJob()
	if r.calls("kit --dir "+a.dir) != 0 || len(a.kit.woken) != 0 {
		t.Fatal("it runs without a kit")
	}

	a.config().Kit.Anchor = kit.Anchor
	a.kit.refresh(t.Context())
	if d := a.watcher.report().Drill; d == nil || d.Host != "laptop" {
		t.Errorf("the last drill is %+v", d)
	}
	a.afterJob()
	if len(a.kit.woken) != 1 || a.kit.interval(time.Minute) != recheckInterval {
		t.Fatal("an untrusted signer is not checked again soon")
	}
	<-a.kit.woken

	kit.Trusted = true
	r.setAnswer(topicKit, Observed{Kit: kit})
	a.kit.refresh(t.Context())
	a.afterJob()
	if len(a.kit.woken) != 0 || a.kit.interval(time.Minute) != maxKitInterval {
		t.Error("a complete kit is checked too soon or too late")
	}
}

func TestKitInputs(t *testing.T) {
	a := newRig(t).ready()
	for i, c := range []struct {
		key, addr string
		wakes     bool
	}{{"k1", "a1", false}, {"k1", "a1", false}, {"k2", "a1", true}, {"k2", "a2", true}} {
		a.watcher.noteKitInputs(health.Result{
			Local: health.Local{KeyFingerprint: c.key}, Members: health.Members{Voters: []quorum.Voter{{ID: "n1", Addr: c.addr}}},
		})
		if woken := len(a.kit.woken) > 0; woken != c.wakes {
			t.Fatalf("check %d: woken is %t", i, woken)
		} else if woken {
			<-a.kit.woken
		}
	}
}

func TestUnitIsDisabled(t *testing.T) {
	for _, c := range []struct {
		unit, link string
		want       bool
	}{
		{"swarmdr", "multi-user.target.wants/docker.service", true},
		{"swarmdr", "multi-user.target.wants/swarmdr.service", false},
		{"swarmdr", "docker.service.requires/swarmdr.service", false},
		{"cron", "multi-user.target.wants/docker.service", false},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/system.slice/" + c.unit + ".service\n")}, "etc/systemd/system/" + c.link: {}}
		if got := unitIsDisabled(root); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
