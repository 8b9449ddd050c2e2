package systemd_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// TestApplication loses all hosts of an application twice, and then its worker. Each new host has another name
// and another address, and only a user with sudo can log in.
func TestApplication(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	r := startRack(t, 3)
	r.addWorker(t)
	a := startApplication(t, r, 1, 3, true)

	flags := a.lose(t, 0, 1, 2, 3)
	a.wantAllProblemsReported(t, flags)
	a.recoverWith(t, flags)
	a.wantProtected(t)

	a.recoverWithKills(t, a.lose(t, 0, 1, 2, 3))
	a.wantProtected(t)
	if a.hasKeys(t, a.hosts[3]) {
		t.Error("the new worker has the keys of the bucket")
	}

	name := a.name(3)
	flags = a.lose(t, 3)
	isAdvice := regexp.MustCompile("the worker " + name + " is down.*swarmdr recover plan").MatchString
	a.hosts[0].awaitStatus(t, "status gives the command", func(s e2e.Status) bool { return isAdvice(s.Findings()) })
	a.recoverWith(t, flags+" --share-credentials")
	a.hosts[0].await(t, "the new worker has a backup", "swarmdr volume list shop_db | grep '^shop_db  *"+a.name(3)+" '")
	require.WriteFile(t, a.hosts[0].path(kitPath), a.kit)
	a.hosts[0].await(t, "a snapshot has the new worker", "swarmdr log state nodes --snapshot latest --kit "+kitPath+" | grep "+a.name(3))
	a.hosts[0].follow(t, "rm "+kitPath)
	a.wantProtected(t)
	if !a.hasKeys(t, a.hosts[3]) {
		t.Error("the new worker lacks the keys in spite of --share-credentials")
	}
}

// applicationStack has no virtual IPs, because the kernel may lack IPVS. The web application migrates its
// database all the time, and the restore command fails if a table exists. The binds of the proxy are inside the bind of
// the service files.
const applicationStack = `version: "3.8"
x-task: &task
  image: 127.0.0.1/postgres
  stop_signal: SIGKILL
  networks: [back]
x-backup: &backup {swarmdr.backup: "true"}
services:
  db:
    <<: *task
    command: /entrypoint
    environment: {POSTGRES_DB: app, LISTEN: 0.0.0.0}
    volumes: [pgdata:/var/lib/postgresql/data]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == %[1]s]}
      labels:
        swarmdr.backup.dump: pg_dump -U postgres --format=custom app
        swarmdr.backup.restore: >-
          until pg_isready -q -h 127.0.0.1; do sleep 0.2; done; sleep 1;
          pg_restore -U postgres --dbname=app --single-transaction
  registry:
    <<: *task
    command: docker-registry serve /registry.yaml
    networks: [host]
    configs: [{source: registry, target: /registry.yaml}]
    volumes: [images:/images]
    deploy:
      placement: {constraints: [node.id == %[2]s]}
      labels: *backup
  web:
    <<: *task
    image: 127.0.0.1:5000/web
    command:
      - sh
      - -c
      - |
        busybox httpd -h /www
        while sleep 0.2; do psql -q -h db -U postgres -c 'CREATE TABLE IF NOT EXISTS orders (item text)' app 2>/dev/null; done
    configs: [{source: shop, target: /www/cgi-bin/shop, mode: 0755}]
    volumes: [uploads:/uploads]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.labels.web == true]}
      labels: *backup
  proxy:
    <<: *task
    command: nginx -c /proxy.conf -e stderr
    ports: [{target: 80, published: 8080, mode: host}]
    volumes: [/srv/shop/proxy/proxy.conf:/proxy.conf:ro, /srv/shop/proxy/static:/static]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == m1]}
      labels: *backup
  files:
    <<: *task
    command: sleep infinity
    networks: [host]
    volumes: [/srv/shop:/shop]
    deploy:
      placement: {constraints: [node.hostname == m1]}
      labels: *backup
networks:
  back: {attachable: true}
  host: {external: true}
configs:
  registry: {file: registry.yaml}
  shop: {file: shop.cgi}
volumes: {pgdata: , images: , uploads: }
`

// shopScript takes an order with an upload if the query names one, and then shows all of them.
const shopScript = `#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
if [ -n "$QUERY_STRING" ]; then
	psql -q -h db -U postgres -c "INSERT INTO orders VALUES ('row $QUERY_STRING')" app && echo "upload $QUERY_STRING" >/uploads/$QUERY_STRING
fi
psql -At -h db -U postgres -c 'SELECT * FROM orders ORDER BY item' app && busybox cat /uploads/*
`

const proxyConfig = `daemon off; user root; pid /tmp/pid; events {}
http {
	access_log off; resolver 127.0.0.11 valid=1s ipv6=off;
	server {
		root /static; set $web web;
		location /shop { proxy_pass http://$web/cgi-bin/shop?$args; }
	}
}`

// application is a swarm that runs applicationStack.
type application struct {
	*dataRig
	// labelled means that the stack has labels for backups. Otherwise the policy covers it.
	labelled bool
	orders   int
	page     string // as of the last backup
	// mailbox gets the notifications, unless it is nil.
	mailbox *requestLog
}

const deploy = "docker stack deploy --resolve-image never --compose-file shop.yaml shop"

func startApplication(t *testing.T, r *rack, web, db int, labelled bool) *application {
	a := deployApplication(t, r, applicationStack, web, db, labelled)
	a.protect(t, 5)
	a.orderAndBackUp(t)
	return a
}

func deployApplication(t *testing.T, r *rack, stack string, web, db int, labelled bool) *application {
	a := &application{dataRig: newDataRig(t, r), labelled: labelled}
	if !labelled {
		stack = regexp.MustCompile(`(?m)^(x-backup:|      labels:).*\n(        .*\n)*`).ReplaceAllString(stack, "")
		stack = strings.Replace(stack, "image: 127.0.0.1:5000/web", "image: shop-web", 1)
	}
	a.db, a.files = db, web
	first := r.hosts[0]
	for i := range r.hosts {
		a.prepare(t, i)
		if !labelled && (i == 0 || i == db || i == web) {
			a.importImage(t, r.hosts[i])
		}
	}
	for name, text := range map[string]string{
		"/root/shop.yaml":                   fmt.Sprintf(stack, r.name(db), r.hosts[web].nodeID(t)),
		"/root/shop.cgi":                    shopScript,
		"/root/registry.yaml":               "{version: 0.1, storage: {filesystem: {rootdirectory: /images}}, http: {addr: '127.0.0.1:5000'}}",
		"/srv/shop/settings":                "settings\n",
		"/srv/shop/proxy/proxy.conf":        proxyConfig,
		"/srv/shop/proxy/static/index.html": "welcome\n",
	} {
		require.WriteFile(t, first.path(name), text)
	}
	r.hosts[web].follow(t, "docker create --name build 127.0.0.1/postgres sh && docker cp /etc/hostname build:/built-on && docker commit build shop-web && docker rm build")
	first.follow(t, "docker node update --label-add web=true "+r.name(web), deploy)
	r.hosts[web].await(t, "the image is pushed", "docker tag 127.0.0.1/postgres 127.0.0.1:5000/web && docker push -q 127.0.0.1:5000/web")
	return a
}

// protect sets up each host with one command.
func (a *application) protect(t *testing.T, services int) {
	first := a.hosts[0]
	if a.labelled {
		first.follow(t, "swarmdr volume policy --exclude image:127.0.0.1/postgres --exclude image:127.0.0.1:5000/web")
		a.setUpFirst(t, " --volumes labels --bind-path /srv/shop")
		a.setUpOthers(t, "")
	}
	a.awaitTable(t)
	a.awaitShop(t)
	if !a.labelled {
		flags := " --volumes all"
		if a.mailbox != nil {
			flags += a.serveMailbox(t, a.mailbox)
		}
		a.setUpFirst(t, flags)
		a.setUpOthers(t, " --volumes all")
		awaitFirstBackups(t, first, services)
	}
}

func (a *application) awaitTable(t *testing.T) {
	a.hosts[a.db].await(t, "the table exists", inDB+"psql -U postgres -c 'TABLE orders' app")
}

func (a *application) awaitShop(t *testing.T) {
	require.Eventually(t, "the proxy reaches the shop", func() error {
		_, err := a.get("/shop")
		return err
	})
}

// awaitFirstBackups runs no command that makes one.
func awaitFirstBackups(t *testing.T, h agentHost, services int) {
	begin := time.Now()
	for ; ; time.Sleep(5 * time.Second) {
		s, err := h.readStatus(t)
		if s.IsGreen() && len(s.Protection) == services && len(health.ServicesIn(s.Protection, health.Protected)) == services {
			t.Logf("protected %.0f s after the last setup", time.Since(begin).Seconds())
			return
		}
		if time.Since(begin) > 6*time.Minute {
			t.Fatalf("%v\n%v\n%s", err, s.Protection, s.Findings())
		}
	}
}

func (h agentHost) nodeID(t *testing.T) string {
	return h.must(t, "docker", "info", "--format", "{{.Swarm.NodeID}}")
}

// prepare installs the programs, and lets only a user with sudo log in.
func (a *application) prepare(t *testing.T, i int) {
	h := a.hosts[i]
	a.installPrograms(t, h)
	if a.labelled && (i == 0 || i == a.db || i == a.files) {
		a.importImage(t, h)
	}
	h.addAdmin(t)
}

// get sends a request from outside the swarm to the proxy.
func (a *application) get(path string) (string, error) { return a.getWithin(time.Minute, path) }

func (a *application) getWithin(timeout time.Duration, path string) (string, error) {
	dial := func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		err = lab.InNetwork(a.netns, func() (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, network, addr)
			return err
		})
		return conn, err
	}
	client := http.Client{Timeout: timeout, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	response, err := client.Get("http://" + a.address(0) + ":8080" + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s", path, response.Status)
	}
	return string(body), err
}

func (a *application) orderAndBackUp(t *testing.T) {
	a.orders++
	page, err := a.get(fmt.Sprint("/shop?", a.orders))
	require.NoError(t, err)
	for n := 1; n <= a.orders; n++ {
		wantContains(t, page, fmt.Sprint("row ", n), fmt.Sprint("upload ", n))
	}
	a.page = page
	a.hosts[0].follow(t, "swarmdr agent run volumes", "swarmdr agent run hot")
}

// lose replaces hosts, and returns the flags for their recovery.
func (a *application) lose(t *testing.T, slots ...int) string {
	flags := " --kit " + kitPath
	for _, i := range slots {
		old := a.name(i)
		a.moves[i]++
		switch target := old + "=ssh://admin@" + a.address(i); {
		case i >= a.managers:
			flags += " --worker " + target
		case i > 0:
			flags += " --manager " + target
		default:
			flags += " --fenced " + old + " --advertise-addr " + a.address(i)
		}
	}
	a.destroy(t, slots...)
	for _, i := range slots {
		a.prepare(t, i)
	}
	require.WriteFile(t, a.hosts[0].path(kitPath), a.kit)
	return flags
}

// wantAllProblemsReported breaks two hosts for one plan.
func (a *application) wantAllProblemsReported(t *testing.T, flags string) {
	a.hosts[1].follow(t, "mv /usr/bin/restic .")
	a.hosts[3].follow(t, "mv /etc/sudoers.d/admin .")
	wantContains(t, a.hosts[0].follow(t, "! swarmdr recover plan"+flags), "apt-get install restic", "cannot use sudo without a password")
	a.hosts[1].follow(t, "mv restic /usr/bin")
	a.hosts[3].follow(t, "mv admin /etc/sudoers.d")
}

func (a *application) plan(t *testing.T, flags string) (run string) {
	said := a.hosts[0].follow(t, "swarmdr recover plan --verbose"+flags)
	wantContains(t, said, "service shop_db on "+a.name(a.db), "node.hostname=="+a.name(a.db))
	return "swarmdr recover run " + regexp.MustCompile(`--confirm \w+`).FindString(said) + flags
}

func (a *application) recoverWith(t *testing.T, flags string) {
	begin := time.Now()
	a.hosts[0].follow(t, a.plan(t, flags))
	t.Logf("plan and run took %.1f s", time.Since(begin).Seconds())
	a.wantAnswers(t)
	a.logSteps(t)
}

// logSteps logs the duration of each step of the last recovery.
func (a *application) logSteps(t *testing.T) {
	j, err := recovery.OpenJournal(a.hosts[0].path("/var/lib/swarmdr/state"))
	require.NoError(t, err)
	last := j.Begun
	for _, done := range j.Done {
		step := j.Plan.Steps[done.Step]
		t.Logf("%5.1f s  %s %s", done.At.Sub(last).Seconds(), step.Kind, step.Target)
		last = done.At
	}
	t.Logf("%5.1f s  until the services were back", j.Recovered().Sub(j.Begun).Seconds())
	t.Logf("%5.1f s  more until the backups were set up", last.Sub(j.Recovered()).Seconds())
}

// recoverWithKills kills the run shortly after each of these lines, and repeats it.
func (a *application) recoverWithKills(t *testing.T, flags string) {
	run, first := a.plan(t, flags), a.hosts[0]
	var struck []recovery.StepKind
	for _, line := range []string{
		`^\[.*as a worker`, `^\[.*constraints`, ": holding the service", ": moving .* into place", ": loading", ": connecting the service",
		`^\[.*backups of this host`, `^\[.*backups of ` + a.name(1), // the other hosts are set up together
	} {
		first.follow(t, fmt.Sprintf(`{ : >out; %s >>out 2>&1 & until grep -qE '%s' out; do kill -0 $! || { cat out; exit 1; }; sleep 0.02; done; kill -9 $!; wait; cat out; }`, run, line))
		j, err := recovery.OpenJournal(first.path("/var/lib/swarmdr/state"))
		require.NoError(t, err)
		struck = append(struck, j.Plan.Steps[len(j.Done)].Kind)
	}
	want := []recovery.StepKind{recovery.StepReplaceWorker, recovery.StepRenameHosts, recovery.StepRestoreData, recovery.StepSetUp}
	if !slices.Equal(slices.Compact(struck), want) {
		t.Errorf("the kills have struck %v, want %v", struck, want)
	}
	first.follow(t, run)
	a.wantAnswers(t)
}

// wantAnswers does not wait, because the run has reported success.
func (a *application) wantAnswers(t *testing.T) {
	for path, want := range map[string]string{"/shop": a.page, "/": "welcome\n"} {
		if got, err := a.get(path); got != want {
			t.Errorf("%s is %q, want %q: %v", path, got, want, err)
		}
	}
	a.hosts[0].follow(t, "grep -x settings /srv/shop/settings", "rm "+kitPath)
}

// wantProtected checks that status is green without a further command, and that all nodes make backups.
func (a *application) wantProtected(t *testing.T) {
	first := a.hosts[0]
	if s := first.awaitStatus(t, "status is green", e2e.Status.IsGreen).Services; len(s.Risks[workload.DataLeftBehind]) > 0 {
		t.Fatalf("status reports %s", s)
	}
	a.orderAndBackUp(t)
	for _, h := range a.hosts[:a.managers] {
		if h.pid == 0 { // it is lost for good
			continue
		}
		h.follow(t, "swarmdr snapshot list --long -o json | grep -q /"+h.nodeID(t)+"/")
	}
	wantContains(t, first.follow(t, "swarmdr volume list --verbose"), a.name(0), a.name(a.files), a.name(a.db))
	first.awaitStatus(t, "status is green after the backups", e2e.Status.IsGreen)
}
