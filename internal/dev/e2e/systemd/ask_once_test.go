package systemd_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAskOnce recovers the application of four hosts as a user with sudo, who has the kit and types only what swarmdr
// prints. It first gets four new hosts, and then a single one, which grows to three managers.
func TestAskOnce(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	r := startRack(t, 3)
	r.addWorker(t)
	a := startApplication(t, r, 1, 3, false)
	a.hosts[0].follow(t, "! docker service inspect $(docker stack services -q shop) | grep swarmdr", deploy)
	a.hosts[0].follow(t, "docker service update --detach --constraint-add node.role==worker shop_db")
	a.hosts[3].await(t, "the database runs", inDB+"psql -U postgres -c 'TABLE orders' app")
	a.awaitShop(t)
	a.orderAndBackUp(t)

	a.recoverAsPrinted(t)
	a.wantProtected(t)
	a.recoverOnOneHost(t)
	a.grow(t)
}

func (a *application) loseAllToAdmin(t *testing.T) (oldNames []string) {
	for i := range a.hosts {
		oldNames = append(oldNames, a.name(i))
	}
	a.lose(t, 0, 1, 2, 3)
	a.hosts[0].admitAdmin(t)
	return oldNames
}

// printedLine returns the last command with this beginning.
func printedLine(t *testing.T, output, beginning string) string {
	t.Helper()
	found := regexp.MustCompile(beginning+".*").FindAllString(output, -1)
	if len(found) == 0 {
		t.Fatalf("no %q was printed", beginning)
	}
	return found[len(found)-1]
}

func (a *application) recoverAsPrinted(t *testing.T) {
	a.hosts[0].follow(t, "swarmdr backup --mode hot") // so that the first host is asked to replace m1, which has the proxy
	old := a.loseAllToAdmin(t)
	first := a.hosts[0]
	asked := first.follow(t, asAdmin("! sudo swarmdr recover plan --kit "+kitPath))
	for i, role := range []string{"manager", "manager", "manager", "worker"} {
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^%s +%s +10\.0\.0\.%d `, old[i], role, i+1)).MatchString(asked) {
			t.Errorf("the list lacks %s", old[i])
		}
	}
	for i, name := range old {
		asked = strings.ReplaceAll(asked, "ADDRESS_"+strings.ToUpper(name), a.address(i))
	}
	command := printedLine(t, asked, "swarmdr recover plan --as")
	a.wantUnknownKeysRefused(t, command)
	for _, login := range regexp.MustCompile(`(?m)^ +ssh .* true`).FindAllString(asked, -1) {
		// The option stands for the user's answer to ssh's question.
		first.follow(t, asAdmin(strings.Replace(login, "ssh", "ssh -o StrictHostKeyChecking=accept-new", 1)))
	}

	a.timeUntilAnswer(t, "four hosts", answerTimeout, func() {
		plan := first.follow(t, asAdmin("sudo "+command))
		wantContains(t, plan, "Keep off   The old m1, m2 and m3 must be stopped")
		first.follow(t, asAdmin("sudo "+printedLine(t, plan, "swarmdr recover run --confirm")))
	})
	a.wantAnswers(t)
	a.logSteps(t)
}

// wantUnknownKeysRefused plays a user who skips the printed logins. That changes nothing, so the recovery does not need it.
func (a *application) wantUnknownKeysRefused(t *testing.T, command string) {
	refusal := a.hosts[0].follow(t, asAdmin("! sudo "+command))
	a.hosts[0].follow(t, "test ! -e /root/.ssh/known_hosts && test ! -e ~admin/.ssh/known_hosts")
	for i := 1; i < len(a.hosts); i++ {
		wantContains(t, refusal, "Run `ssh admin@"+a.address(i)+" true` without sudo")
	}
}

const (
	// answerTimeout is the time for the application to answer after a recovery.
	answerTimeout = 10 * time.Second
	// nameSyncInterval is how often dockerd exchanges the names of tasks with a peer (libnetwork's networkdb, bulkSyncTables).
	// A restarted manager that joins a network before a running worker has found it learns that worker's names only then.
	nameSyncInterval = 30 * time.Second
)

// timeUntilAnswer logs when the application answers with its old data, counted from the beginning of work.
func (a *application) timeUntilAnswer(t *testing.T, what string, timeout time.Duration, work func()) {
	begin := time.Now()
	answered := make(chan time.Duration, 1)
	go func() {
		for t.Context().Err() == nil {
			// A request hangs if the proxy is stopped, or passes it to a lost host.
			if page, _ := a.getWithin(3*time.Second, "/shop"); page == a.page {
				answered <- time.Since(begin)
				return
			}
			time.Sleep(250 * time.Millisecond)
		}
	}()
	work()
	took := time.Since(begin)
	select {
	case after := <-answered:
		t.Logf("%s: the application answered after %.1f s, and the commands ended after %.1f s", what, after.Seconds(), took.Seconds())
	case <-time.After(timeout):
		t.Errorf("%s: the application does not answer", what)
	}
}

// recoverOnOneHost types one command on a terminal, and answers its questions.
func (a *application) recoverOnOneHost(t *testing.T) {
	o := operator{hosts: map[string]string{}}
	for _, name := range a.loseAllToAdmin(t) {
		o.hosts[name] = "here"
	}
	first := a.hosts[0]
	a.timeUntilAnswer(t, "one host", answerTimeout, func() {
		wantContains(t, o.run(t, first, "sudo swarmdr recover plan --kit "+kitPath), "Run this plan now?", "node.role==worker", "Remove the recovery kit")
	})
	a.wantAnswers(t)
	a.logSteps(t)
	first.awaitStatus(t, "status is green", e2e.Status.IsGreen)
	first.follow(t, "test $(docker node ls --quiet | wc -l) = 1")
	awaitFirstBackups(t, first, 5)
	first.await(t, "the restored data has a backup", "swarmdr volume list shop_db | grep '^shop_db  *"+a.name(0)+" '")
}

func (a *application) grow(t *testing.T) {
	for i := 1; i < 3; i++ {
		a.join(t, i, 0)
		a.hosts[i].follow(t, "swarmdr setup")
	}
	a.hosts[0].follow(t, "swarmdr setup")
	a.awaitManagers(t)
	for _, h := range a.hosts[:3] {
		h.awaitStatus(t, "status is green", e2e.Status.IsGreen)
	}
	a.orderAndBackUp(t)
}
