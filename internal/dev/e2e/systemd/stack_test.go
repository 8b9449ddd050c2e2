package systemd_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// upgradedStack pins no database, so that only the holds keep it with its data. Only the worker has its image at first.
const upgradedStack = `version: "3.8"
services:
  db:
    image: db:%[1]d
    command: /entrypoint
    stop_signal: SIGINT
    environment: {POSTGRES_DB: app, LISTEN: 0.0.0.0}
    volumes: [pgdata:/var/lib/postgresql/data]
    deploy: {endpoint_mode: dnsrr}
  web:
    image: web:%[1]d
    stop_signal: SIGKILL
    command: [sh, -c, 'while sleep 0.1; do psql -Atq -h db -U postgres -c "SELECT 1 FROM orders LIMIT 1" app | grep -q 1 && echo >>/served/%[1]d; done']
    secrets: [{source: key-%[1]d, target: key}]
    volumes: [uploads:/data, /srv/served:/served]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.role == manager]}}
secrets:
  key-%[1]d: {file: key-%[1]d}
volumes: {pgdata: , uploads: }
`

const otherStack = `{version: "3.8", services: {app: {image: 127.0.0.1/postgres, command: sleep infinity, volumes: ["data:/data"]}}, volumes: {data: }}`

type upgradeRig struct {
	*dataRig
	manager, worker agentHost
}

// stackState has the rows, the files, the secret and the specs.
type stackState struct{ Rows, Files, Secret, Specs string }

// TestPointAndBack goes back to a point with one command, and then by hand, and logs both downtimes.
func TestPointAndBack(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	r := startUpgradeRig(t)
	first := r.read(t)
	r.manager.follow(t, "swarmdr backup --name before-v2")
	r.upgrade(t)
	r.manager.follow(t, "date >>"+uploads+"/log", "swarmdr agent run volumes")
	r.write(t)
	second := r.read(t)
	const otherTasks = "docker stack ps --quiet other"
	tasks := r.manager.follow(t, otherTasks)

	var screen string
	t.Logf("recover stack: down for %.1f s", r.measureDowntime(t, func() { screen = r.confirmInDialogue(t, "before-v2") }))
	r.want(t, first)
	if r.manager.follow(t, otherTasks) != tasks {
		t.Error("the other stack has new tasks")
	}
	r.manager.follow(t, "swarmdr agent run volumes")
	r.manager.awaitStatus(t, "status is green", e2e.Status.IsGreen)

	r.manager.follow(t, r.withToken(t, regexp.MustCompile(`swarmdr recover stack shop .*--at undo-.*`).FindString(screen)))
	r.want(t, second)
	t.Logf("by hand: down for %.1f s", r.measureDowntime(t, func() { r.goBackByHand(t) }))
	r.want(t, first)

	r.upgrade(t)
	r.recoverWithKills(t, first)

	r.manager.follow(t, "docker stack rm shop")
	r.worker.await(t, "the database is removed", "docker volume rm shop_pgdata")
	r.manager.await(t, "the uploads are removed", "docker volume rm shop_uploads")
	r.manager.await(t, "the network is removed", "! docker network inspect shop_default")
	r.manager.follow(t, r.withToken(t, recoverShop+"before-v2"))
	r.want(t, first)

	r.deploy(t, 1)
	r.want(t, first)
	r.deploy(t, 2)
}

const recoverShop = "swarmdr recover stack shop --kit " + kitPath + " --at "

func startUpgradeRig(t *testing.T) upgradeRig {
	rack := startRack(t, 1)
	rack.addWorker(t)
	r := upgradeRig{newDataRig(t, rack), rack.hosts[0], rack.hosts[1]}
	r.db = 1
	r.install(t)
	r.manager.addAdmin(t)
	require.WriteFile(t, r.manager.path("/root/other.yaml"), otherStack)
	r.manager.follow(t, "mkdir /srv/served", "docker stack deploy --resolve-image never --compose-file other.yaml other")
	r.deploy(t, 1)
	r.worker.await(t, "the table is created", inDB+`psql -h 127.0.0.1 -U postgres app -c 'CREATE TABLE orders (id serial PRIMARY KEY, item text DEFAULT md5(random()::text))'`)
	r.write(t)
	r.manager.follow(t, "swarmdr volume policy --exclude mount:/srv/served")
	r.setUpFirst(t, " --volumes all")
	r.setUpOthers(t, "")
	awaitFirstBackups(t, r.manager, 3)
	require.WriteFile(t, r.manager.path(kitPath), r.kit)
	return r
}

func (r upgradeRig) deploy(t *testing.T, version int) {
	const build = "docker image inspect -f ok %[1]s:%[2]d || { echo %[2]d >version && docker create --name build 127.0.0.1/postgres sh && " +
		"docker cp version build:/ && docker commit build %[1]s:%[2]d && docker rm build; }"
	r.manager.follow(t, fmt.Sprintf(build, "web", version))
	r.worker.follow(t, fmt.Sprintf(build, "db", version))
	require.WriteFile(t, r.manager.path("/root/shop.yaml"), fmt.Sprintf(upgradedStack, version))
	r.manager.follow(t, fmt.Sprintf("echo key %[1]d >key-%[1]d", version), "docker stack deploy --resolve-image never --compose-file shop.yaml shop")
	r.worker.await(t, "the database runs", fmt.Sprintf("%sgrep -x %d /version && %[1]spg_isready -h 127.0.0.1", inDB, version))
	r.manager.await(t, "the application runs", fmt.Sprintf("%sgrep -x %d /version", inWeb, version))
}

const inWeb = "docker exec $(docker ps -q --filter name=shop_web) "

func (r upgradeRig) upgrade(t *testing.T) {
	r.deploy(t, 2)
	r.worker.follow(t, inDB+"psql -U postgres app -c 'ALTER TABLE orders RENAME item TO product'")
	r.manager.follow(t, "docker secret rm shop_key-1")
	r.write(t)
}

func (r upgradeRig) write(t *testing.T) {
	r.worker.follow(t, inDB+"psql -U postgres app -c 'INSERT INTO orders SELECT FROM generate_series(1, 20000)'")
	r.manager.follow(t, "head -c 5M /dev/urandom >"+uploads+"/photo-$RANDOM")
}

func (r upgradeRig) read(t *testing.T) stackState {
	t.Helper()
	r.worker.await(t, "the database answers", inDB+"pg_isready -h 127.0.0.1")
	specs := r.manager.must(t, "docker", "service", "inspect", "--format", "{{json .Spec}}", "shop_db", "shop_web")
	return stackState{
		Rows:   r.worker.must(t, "sh", "-c", inDB+"psql -U postgres -Ac 'TABLE orders ORDER BY id' app | sha256sum"),
		Files:  r.manager.must(t, "sh", "-c", "cd "+uploads+" && sha256sum *"),
		Secret: r.manager.must(t, "sh", "-c", inWeb+"cat /run/secrets/key"),
		Specs:  regexp.MustCompile(`"(SecretID|ForceUpdate|Target)":("\w{25}"|\d+)`).ReplaceAllString(specs, "$1"),
	}
}

func (r upgradeRig) want(t *testing.T, state stackState) {
	t.Helper()
	if diff := cmp.Diff(state, r.read(t)); diff != "" {
		t.Errorf("the stack differs:\n%s", diff)
	}
}

func (r upgradeRig) withToken(t *testing.T, command string) string {
	return command + " " + regexp.MustCompile(`--confirm \w+`).FindString(r.manager.follow(t, "! "+command))
}

func (r upgradeRig) confirmInDialogue(t *testing.T, at string) string {
	screen, err := r.manager.converse(t, "sudo /usr/local/bin/"+recoverShop+at, func(_, _ string) string { return "yes" })
	require.NoError(t, err)
	return screen
}

// goBackByHand stops the services first, so that no program meets the data of another.
func (r upgradeRig) goBackByHand(t *testing.T) {
	r.manager.follow(t, "docker service scale --detach shop_web=0 shop_db=0")
	for _, service := range []string{"shop_db", "shop_web"} {
		r.manager.follow(t, r.withToken(t, "swarmdr volume restore "+service+" --keep-old --at before-v2 --kit "+kitPath))
	}
	r.deploy(t, 1)
}

// measureDowntime returns the seconds between the last answer of the second version and the next one of the first.
func (r upgradeRig) measureDowntime(t *testing.T, goBack func()) float64 {
	r.manager.follow(t, "rm -f /srv/served/*")
	r.manager.await(t, "the second version serves", "test -e /srv/served/2")
	goBack()
	r.manager.await(t, "the first version serves", "test -e /srv/served/1")
	var last, next float64
	_, err := fmt.Sscan(r.manager.must(t, "sh", "-c", "stat -c %.3Y /srv/served/2 && stat -c %.3W /srv/served/1"), &last, &next)
	require.NoError(t, err)
	return next - last
}

// recoverWithKills goes back and forth between two points, and ends at the first. It kills each run at another step, and repeats it.
func (r upgradeRig) recoverWithKills(t *testing.T, first stackState) {
	r.manager.follow(t, "swarmdr backup --name after-v2")
	states := []stackState{first, r.read(t)}
	for i, line := range []string{
		"making the point", ": restoring volume", "shop_db: holding", "shop_db on w1: holding", "w1: moving the old data",
		"m1: moving .* into place", "starting and releasing",
	} {
		run := r.withToken(t, recoverShop+[]string{"before-v2", "after-v2"}[i%2])
		r.manager.follow(t, fmt.Sprintf(`{ : >out; %s >>out 2>&1 & until grep -qE '%s' out; do kill -0 $! || { cat out; exit 1; }; sleep 0.01; done; kill -9 $!; wait; cat out; }`, run, line))
		if n := strings.Count(r.manager.follow(t, run+" 2>/dev/null"), ".swarmdr-old-"); n != 2 {
			t.Errorf("the run names %d directories with old data, want 2", n)
		}
		r.want(t, states[i%2])
	}
}
