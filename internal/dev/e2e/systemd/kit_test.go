package systemd_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

const (
	kitPath = "/root/swarmdr-kit.txt"
	runbook = "docs/runbooks/all-managers-lost.md"
)

// kitRig is a swarm that was set up from the README, and whose operator has only the kit.
type kitRig struct {
	*rack
	kit        string            // the content of the file
	dist       string            // has the package
	newManager []string          // the README's commands for each other manager
	secrets    map[string]string // by name
}

func keepOnlyKit(t *testing.T, r *rack, dist, newManager string) *kitRig {
	kit, err := os.ReadFile(r.hosts[0].path(kitPath))
	require.NoError(t, err)
	r.hosts[0].must(t, "rm", kitPath, "/root/s3-credentials")
	return &kitRig{rack: r, kit: string(kit), dist: dist, newManager: commandLines(newManager), secrets: map[string]string{}}
}

// addSecret creates a secret, and has the agent on h back it up.
func (s *kitRig) addSecret(t *testing.T, h agentHost) {
	t.Helper()
	name, content := fmt.Sprintf("secret-%d", len(s.secrets)), rand.Text()
	s.secrets[name] = content
	h.follow(t, "printf "+content+" | docker secret create "+name+" -", "swarmdr agent run hot")
}

// rotateKeys rotates the unlock key three times, and then the CA.
func (s *kitRig) rotateKeys(t *testing.T) {
	for i, rotate := range []string{
		"swarmdr key rotate --replace-key-file",
		"docker swarm unlock-key --rotate -q >/dev/null",
		"swarmdr key rotate --replace-key-file --again",
	} {
		s.hosts[i].follow(t, rotate)
		for _, h := range s.hosts {
			h.await(t, "the agent saves the new unlock key", "docker swarm unlock-key -q | cmp -s - /run/swarmdr-keys/unlock-key")
		}
		s.addSecret(t, s.hosts[(i+1)%3])
	}
	s.hosts[0].follow(t, "docker swarm ca --rotate --quiet >/dev/null")
	s.awaitManagers(t)
	s.addSecret(t, s.hosts[2])
}

// replaceManagers leaves no host that has seen the kit, or that the kit has signed for.
func (s *kitRig) replaceManagers(t *testing.T) {
	for i := range s.hosts {
		via, name := (i+1)%3, fmt.Sprintf("m%d", i+1)
		s.hosts[via].follow(t, "docker node demote "+name)
		s.hosts[via].await(t, name+" has no vote", "[ \"$(docker node inspect --format '{{json .ManagerStatus}}' "+name+")\" = null ]")
		s.destroy(t, i)
		s.hosts[via].await(t, name+" is removed", "docker node rm --force "+name)
		if i == 1 {
			s.drillOutside(t, s.hosts[i], s.hosts[via])
			s.destroy(t, i)
		}
		s.join(t, i, via)
		s.awaitManagers(t)
		copyFile(t, filepath.Join(s.dist, deb), s.hosts[i].path("/root/"+deb))
		s.hosts[i].follow(t, s.newManager...)
		s.addSecret(t, s.hosts[i])
	}
}

// drillOutside runs a drill on a bare host named m2, and checks that a manager's status shows it.
func (s *kitRig) drillOutside(t *testing.T, bare, manager agentHost) {
	copyFile(t, filepath.Join(s.dist, deb), bare.path("/root/"+deb))
	require.WriteFile(t, bare.path(kitPath), s.kit)
	bare.follow(t, "dpkg --install "+deb, "swarmdr kit check --kit "+kitPath, "swarmdr drill --kit "+kitPath)
	manager.follow(t, "systemctl reload swarmdr") // otherwise the agent reads the store only in five minutes
	manager.awaitStatus(t, "status shows the drill", func(s e2e.Status) bool { return s.Drill != nil && s.Drill.Host == "m2" })
}

// wantDisabledUnitReported disables the agent's unit on m3, and asks m1.
func (s *kitRig) wantDisabledUnitReported(t *testing.T) {
	s.hosts[2].follow(t, "systemctl disable swarmdr")
	s.hosts[0].awaitStatus(t, "status names the unit", func(s e2e.Status) bool { return s.Reports("agent of m3 will not start after a reboot") })
	s.hosts[2].follow(t, "systemctl enable swarmdr")
}

// loseAllAndRecover follows the runbook on three new hosts.
func (s *kitRig) loseAllAndRecover(t *testing.T) {
	s.destroy(t, 0, 1, 2)
	for _, h := range s.hosts {
		copyFile(t, filepath.Join(s.dist, deb), h.path("/root/"+deb))
		h.must(t, "dpkg", "--install", "/root/"+deb)
		h.must(t, "systemctl", "start", "ssh")
	}
	first := s.hosts[0]
	require.WriteFile(t, first.path(kitPath), s.kit)
	before := snapshotName.FindAllString(first.must(t, "swarmdr", "snapshot", "list", "--kit", kitPath, "-o", "json"), -1)

	words := strings.NewReplacer("KITFILE", kitPath, "MANAGERS", "--manager m2=ssh://root@10.0.0.2 --manager m3=ssh://root@10.0.0.3")
	onFirst := commandLines(codeBlocks(words.Replace(documentSection(t, runbook, "What to do")), "sh")[0])
	if len(onFirst) != 2 {
		t.Fatalf("want two commands: %q", onFirst)
	}
	begin := time.Now()
	said := first.follow(t, onFirst[0])
	token := regexp.MustCompile(`--confirm (\w+)`).FindStringSubmatch(said)
	if token == nil {
		t.Fatal("the plan has no token")
	}
	said += first.follow(t, strings.Replace(onFirst[1], "TOKEN", token[1], 1))
	t.Logf("recovered with the kit in %.1f s", time.Since(begin).Seconds())
	first.must(t, "rm", kitPath)
	if regexp.MustCompile("SWMKEY|AGE-SECRET|PRIVATE").MatchString(said) {
		t.Error("a secret was printed")
	}

	s.wantSecrets(t)
	s.wantProtected(t, before)
	s.addSecret(t, s.hosts[2])
}

// wantSecrets reads each secret in a container.
func (s *kitRig) wantSecrets(t *testing.T) {
	t.Helper()
	h, create := s.hosts[1], "docker service create --detach --name reader --no-resolve-image --network host --constraint node.hostname==m2"
	for name := range s.secrets {
		create += " --secret " + name
	}
	h.follow(t, "tar -C /usr/bin -c swarmdr | docker import - reader", create+" reader /swarmdr lab task")
	h.await(t, "the task runs", "docker ps -q | grep .")
	pid := h.must(t, "sh", "-c", "docker inspect --format '{{.State.Pid}}' $(docker ps -q)")
	for name, want := range s.secrets {
		if got := h.must(t, "cat", "/proc/"+pid+"/root/run/secrets/"+name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	h.follow(t, "docker service rm reader")
}

var snapshotName = regexp.MustCompile(`\w{25}/\w{25}/\d{8}T[\d.]+Z`)

// wantProtected checks that each manager makes backups, and trusts those from before the loss.
func (s *kitRig) wantProtected(t *testing.T, before []string) {
	t.Helper()
	if len(before) < len(s.secrets) {
		t.Fatalf("the kit lists only these snapshots: %q", before)
	}
	for _, h := range s.hosts {
		h.must(t, "systemctl", "is-enabled", agentUnit)
		require.NoError(t, h.wantState(agentUnit, "active"))
		node := h.must(t, "docker", "info", "--format", "{{.Swarm.NodeID}}")
		list := h.must(t, "swarmdr", "snapshot", "list", "--long", "-o", "json")
		wantContains(t, list, before...)
		for _, old := range before {
			list = strings.ReplaceAll(list, old, "")
		}
		if !regexp.MustCompile("/" + node + `/\d{8}T`).MatchString(list) {
			t.Errorf("node %s has made no backup since the recovery", node)
		}
	}
	wantContains(t, s.hosts[2].follow(t, "swarmdr snapshot verify --all"), " skipped 0; found 0 gaps or forks")
	s.hosts[0].awaitStatus(t, "status shows a backup of each manager", func(s e2e.Status) bool { return s.ManagersWithBackup() == 3 })
	s.hosts[0].await(t, "the quorum is healthy", "swarmdr quorum")
	said := s.hosts[0].follow(t, commandLines(codeBlocks(documentSection(t, runbook, "Verify the result"), "sh")[0])...)
	wantContains(t, said, "you can lose 1 more manager")
}

// await repeats a line until it succeeds.
func (h agentHost) await(t *testing.T, what, line string) {
	t.Helper()
	require.Eventually(t, what, func() error {
		if out, err := h.run("sh", "-c", line); err != nil {
			time.Sleep(500 * time.Millisecond) // each try starts a program
			return fmt.Errorf("%s: %w\n%s", line, err, out)
		}
		return nil
	})
}
