package systemd_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/notify"
)

// The slots of an everydaySwarm.
const (
	m1 = iota
	m2
	m3
	w1
)

const (
	// readInterval replaces the minutes between an agent's readings of the services, the stores and the state of dockerd.
	readInterval = 20 * time.Second
	// noticeTime covers one such reading, and the next check by the agents.
	noticeTime = readInterval + 20*time.Second
	// settleTime covers the return of a node or a task, and the end of its findings.
	settleTime = 90 * time.Second
)

const everydayStack = `version: "3.8"
services:
  db:
    image: 127.0.0.1/postgres
    command: /entrypoint
    environment: {POSTGRES_DB: app}
    stop_signal: SIGINT
    networks: [host]
    volumes: ["%s:/var/lib/postgresql/data"]
    deploy:
      placement: {constraints: [node.hostname == w1, node.labels.db == true]}
  files:
    image: 127.0.0.1/busybox
    command: /busybox sleep 1d
    stop_signal: SIGKILL
    networks: [host]
    volumes: [uploads:/data]
    deploy:
      placement: {constraints: [node.hostname == m2]}
networks:
  host: {external: true}
volumes: {pgdata: , uploads: }
`

const (
	storeName  = "s3.example.com"
	nameStore  = "echo " + switchAddr + " " + storeName + " >>/etc/hosts"
	boundData  = "/mnt/data/postgres"
	mountData  = "mount --bind /srv/disk /mnt/data"
	inFiles    = "docker exec $(docker ps -q --filter name=shop_files) /busybox "
	stopDocker = "systemctl stop docker.socket docker.service"
	// exportFile fills the store, and is not part of the data that must stay the same.
	exportFile = "export"
	// startDocker clears systemd's limit of three starts in a minute.
	startDocker = "systemctl reset-failed docker.socket docker.service; systemctl start docker.service"
)

// everydaySwarm runs everydayStack, and records its notifications.
type everydaySwarm struct {
	*aliveSwarm
	// owner outlives the rows, so it boots the hosts.
	owner        *testing.T
	warningDelay time.Duration
	mailbox      requestLog
	// choice is that of the current row.
	choice string
}

func startEverydaySwarm(t *testing.T, group everydayGroup) *everydaySwarm {
	r := &rack{managers: 3, hasDataDisks: true}
	r.start(t)
	r.addWorker(t)
	s := &everydaySwarm{aliveSwarm: &aliveSwarm{dataRig: newDataRig(t, r)}, owner: t, warningDelay: group.warningDelay}
	s.db, s.files = w1, m2
	s.endpoint = strings.Replace(s.endpoint, switchAddr, storeName, 1)
	for i, h := range s.hosts {
		s.names = append(s.names, s.name(i))
		s.equip(t, h)
	}
	s.importImage(t, s.hosts[w1])
	source := "pgdata"
	if group.hasBoundData {
		source = boundData
		s.hosts[w1].follow(t, "mkdir -p /srv/disk/postgres /mnt/data", mountData)
	}

	first := s.hosts[m1]
	require.WriteFile(t, first.path("/root/shop.yaml"), fmt.Sprintf(everydayStack, source))
	first.follow(t, "docker node update --label-add db=true w1", deploy)
	s.hosts[w1].await(t, "the table is created", inDB+"psql -h 127.0.0.1 -U postgres app -c "+
		"'CREATE TABLE orders (id serial PRIMARY KEY, item text DEFAULT md5(random()::text))'")
	s.hosts[m2].await(t, "the files are written", inFiles+"sh -c 'for n in 1 2 3; do echo upload $n >/data/$n; done'")

	s.setUpFirst(t, " --volumes all"+s.serveMailbox(t, &s.mailbox))
	s.hosts[m2].follow(t, "swarmdr setup")
	s.hosts[m3].follow(t, "swarmdr setup")
	s.setUp(t, s.hosts[w1], " --volumes all")
	for _, h := range s.hosts {
		s.copyKit(t, h)
	}
	awaitFirstBackups(t, first, 2)
	s.awaitCalm(t)
	return s
}

// equip installs what a new host needs.
func (s *everydaySwarm) equip(t *testing.T, h agentHost) {
	s.prepare(t, h)
	h.must(t, "rm", "/usr/bin/swarmdr")
	copyFile(t, impatientProgram(t, s.warningDelay), h.path("/usr/bin/swarmdr"))
	h.must(t, "sh", "-c", nameStore)
}

var shortDelayProgram, longDelayProgram sharedBuild

// impatientProgram returns the path of a swarmdr whose alarms and all-clears come sooner. No setting can do that.
func impatientProgram(t *testing.T, warningDelay time.Duration) string {
	shared := map[time.Duration]*sharedBuild{shortDelay: &shortDelayProgram, longDelay: &longDelayProgram}[warningDelay]
	dir := shared.get(t, func(dir string) error {
		return buildWithConstants(dir, map[string]map[string]time.Duration{
			"internal/report/notify/state.go": {"warningDelay": warningDelay, "resolveDelay": time.Second},
			"internal/agent/observe.go": {
				"storeInterval": readInterval, "changesInterval": readInterval, "recheckInterval": readInterval, "maxInterval": readInterval,
			},
		})
	})
	return filepath.Join(dir, "swarmdr")
}

// buildWithConstants builds swarmdr in dir, with other values for some constants of some source files.
func buildWithConstants(dir string, files map[string]map[string]time.Duration) error {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for file, constants := range files {
		source, err := filepath.Abs(filepath.Join(e2e.Root, file))
		if err != nil {
			return err
		}
		text, err := os.ReadFile(source)
		if err != nil {
			return err
		}
		for name, value := range constants {
			definition := regexp.MustCompile(`(?m)^\t` + name + ` += .*$`)
			if !definition.Match(text) {
				return fmt.Errorf("%s has no constant %s", file, name)
			}
			text = definition.ReplaceAll(text, fmt.Appendf(nil, "\t%s = time.Duration(%d)", name, value))
		}
		overlay.Replace[source] = filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(overlay.Replace[source], text, 0o644); err != nil {
			return err
		}
	}
	list, err := json.Marshal(overlay)
	if err != nil {
		return err
	}
	listFile := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(listFile, list, 0o644); err != nil {
		return err
	}
	build := exec.Command("go", "build", "-pgo=off", "-buildvcs=false", "-ldflags=-s -w", "-overlay", listFile, "-o", filepath.Join(dir, "swarmdr"), labtest.Command)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build swarmdr: %w\n%s", err, out)
	}
	return nil
}

func (s *everydaySwarm) addOrder(t *testing.T) {
	s.hosts[s.db].must(t, "sh", "-c", inDB+"psql -U postgres app -c 'INSERT INTO orders DEFAULT VALUES'")
}

// readData returns the rows of the database, and the uploads.
func (s *everydaySwarm) readData(t *testing.T) string {
	s.hosts[s.db].await(t, "the database answers", inDB+"pg_isready -h 127.0.0.1")
	s.hosts[s.files].await(t, "the service files runs", inFiles+"true")
	return s.hosts[s.db].must(t, "sh", "-c", allRows) + "\n" + s.hosts[s.files].must(t, "sh", "-c", inFiles+"grep -r . /data | grep -av ^/data/"+exportFile+": | sort")
}

func (s *everydaySwarm) status(t *testing.T, slot int) (screen string, isOK bool) {
	within(noticeTime, time.Second, func() bool { // the other tests can stall this host's loop device for a second
		var err error
		screen, err = s.hosts[slot].run("swarmdr", "status")
		isOK = exitCode(t, err) == 0
		return !strings.Contains(screen, "disk is slow: fsync")
	})
	return screen, isOK
}

// becomesOK also waits for the tasks, because status may not count them.
func (s *everydaySwarm) becomesOK(t *testing.T, timeout time.Duration) bool {
	return within(timeout, 3*time.Second, func() bool {
		if _, isOK := s.status(t, m1); !isOK {
			return false
		}
		_, err := s.hosts[s.db].run("sh", "-c", inDB+"pg_isready -h 127.0.0.1")
		return err == nil
	})
}

func (s *everydaySwarm) wantOK(t *testing.T) {
	t.Helper()
	if !s.becomesOK(t, settleTime) {
		screen, _ := s.status(t, m1)
		t.Fatalf("status is not ok, or the database is down:\n%s", screen)
	}
}

// alarms leaves out the all-clears.
func (s *everydaySwarm) alarms(begin time.Time) []loggedRequest {
	return slices.DeleteFunc(s.mailbox.since(begin), func(m loggedRequest) bool { return strings.Contains(m.text, "resolved") })
}

// awaitCalm waits until the agents have closed all problems. One that is still open would get no new alarm in the next row.
func (s *everydaySwarm) awaitCalm(t *testing.T) bool {
	var open []string
	isCalm := within(2*settleTime, time.Second, func() bool {
		open = nil
		for i, h := range s.hosts[:s.managers] {
			var state notify.State
			if text, err := os.ReadFile(h.path("/var/lib/swarmdr/state/notify.json")); err == nil {
				require.NoError(t, json.Unmarshal(text, &state))
			}
			for key := range state.Conditions {
				open = append(open, s.names[i]+": "+key)
			}
		}
		return len(open) == 0
	})
	if !isCalm {
		t.Errorf("status is ok, but the agents still have the problems %q", open)
	}
	return isCalm
}

// shutDown stops the services of a host in order, and switches it off.
func (s *everydaySwarm) shutDown(t *testing.T, slot int) {
	s.hosts[slot].must(t, "sh", "-c", "systemctl stop "+agentUnit+"; "+stopDocker)
	s.switchOff(t, slot)
}

func (s *everydaySwarm) boot(t *testing.T, slot int) {
	s.switchOn(s.owner, slot)
	s.hosts[slot].awaitDocker(t)
	s.hosts[slot].must(t, "systemctl", "start", "ssh")
}

// discard frees the processors for the next swarm.
func (s *everydaySwarm) discard(t *testing.T) {
	for _, h := range s.runningHosts() {
		h.off(t, h.nspawn)
	}
}
