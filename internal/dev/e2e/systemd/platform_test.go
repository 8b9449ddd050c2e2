package systemd_test

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// platform has the services, mounts, constraints and images of a product, but not its programs. The programs that
// stand in for them serve their mounts by HTTP.
type platform struct {
	// files are created below the host's directories. outside starts its container outside the swarm.
	files    []string
	services map[string]string
	outside  string
}

const (
	postgresService = "--env POSTGRES_USER=platform --env POSTGRES_DB=platform --mount src=database,dst=/var/lib/postgresql/data 127.0.0.1/postgres /entrypoint"
	idleCommand     = " 127.0.0.1/postgres sleep infinity"
	platformQuery   = "docker exec $(docker ps -q --filter name=database) psql -U platform platform -Atc "
)

func bind(path string) string { return " --mount type=bind,src=" + path + ",dst=" + path }

var platforms = map[string]platform{
	"CapRover": {
		files: []string{"/captain/data/config-captain.json", "/captain/generated/nginx/nginx.conf", "/captain/data/letencrypt/etc/key.pem"},
		services: map[string]string{
			"captain-captain":       bind("/captain") + bind("/var/run/docker.sock") + idleCommand,
			"captain-nginx":         bind("/captain/generated/nginx/nginx.conf") + bind("/captain/data/letencrypt/etc") + idleCommand,
			"captain-certbot":       bind("/captain/data/letencrypt/etc") + idleCommand,
			"srv-captain--database": "--constraint node.id==$(docker info -f '{{.Swarm.NodeID}}') " + postgresService,
			"srv-captain--app":      "--mount src=uploads,dst=/www/uploads img-captain-app:3 busybox httpd -f -p 8080 -h /www",
		},
	},
	"Dokploy": {
		files: []string{"/etc/dokploy/traefik/traefik.yml", "/etc/dokploy/traefik/dynamic/acme.json", "/etc/dokploy/applications/app/files/settings"},
		services: map[string]string{
			"dokploy":          "--constraint node.role==manager" + bind("/etc/dokploy") + bind("/var/run/docker.sock") + idleCommand,
			"dokploy-database": "--constraint node.role==manager " + postgresService,
			"app":              bind("/etc/dokploy/applications/app/files/settings") + " --mount src=uploads,dst=/www/uploads app:latest busybox httpd -f -p 8080 -h /www",
		},
		outside: "docker run -d --network host --name dokploy-traefik -v /etc/dokploy/traefik/dynamic:/dynamic" + idleCommand,
	},
}

// TestPlatforms protects one server with one command, and recovers it with two. The new host has no image.
func TestPlatforms(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for name, p := range platforms {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := &application{dataRig: newDataRig(t, startRack(t, 1))}
			h := a.hosts[0]
			a.prepare(t, 0)
			a.importImage(t, h)
			h.follow(t, "mkdir www && echo built >www/index.html && docker create --name build 127.0.0.1/postgres sh && docker cp www build:/",
				"docker commit build app:latest && docker tag app:latest img-captain-app:3 && docker rm build", "true; "+p.outside)
			for _, file := range p.files {
				require.WriteFile(t, h.path(file), file+"\n")
			}
			for service, flags := range p.services {
				h.follow(t, fmt.Sprintf("docker service create --detach --no-resolve-image --network host --stop-signal KILL --name %s %s", service, flags))
			}
			h.await(t, "the database runs", platformQuery+"'CREATE TABLE apps AS SELECT 42' -h 127.0.0.1")
			h.await(t, "the application runs", "echo photo >/var/lib/docker/volumes/uploads/_data/photo")
			a.setUpFirst(t, " --volumes all")
			awaitFirstBackups(t, h, len(p.services))
			h.await(t, "a snapshot follows the first backups", "test $(swarmdr snapshot list -o json | grep -o '/[0-9]*T[0-9.]*Z' | sort -u | wc -l) -ge 2")

			flags := a.lose(t, 0)
			h = a.hosts[0]
			plan := h.follow(t, "swarmdr recover plan"+flags)
			if p.outside != "" {
				wantContains(t, plan, "are not recovered: dokploy-traefik on m1")
			}
			h.follow(t, "swarmdr recover run "+regexp.MustCompile(`--confirm \w+`).FindString(plan)+flags)
			for path, want := range map[string]string{"/": "built\n", "/uploads/photo": "photo\n"} {
				if got, err := a.get(path); got != want {
					t.Errorf("%s is %q, want %q: %v", path, got, want, err)
				}
			}
			for _, file := range p.files {
				h.follow(t, "grep -x "+file+" "+file)
			}
			h.await(t, "the database answers", platformQuery+"'TABLE apps' | grep -x 42")
			h.awaitStatus(t, "status is green", e2e.Status.IsGreen)
		})
	}
}
