package data_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRedisAdvice follows the warning about a Redis without an append-only file, in the printed order.
func TestRedisAdvice(t *testing.T) {
	tier.Need(t, tier.E2E)
	const server = "redis-server --dir /data"
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportImage(databaseImage, "databases")
	v.Succeed("m1", "docker service create --detach --no-resolve-image --stop-signal KILL --name cache --mount src=cache,dst=/data "+databaseImage+" "+server)
	v.AwaitInTask("cache", "redis-cli ping | grep PONG && redis-cli mset a 1 b 2 && redis-cli save && redis-cli set unsaved 3")
	v.Must("volume", "policy", "--exclude", "image:swarmdr/databases")
	setUpAll(v)

	_, warning, _ := v.Try("m1", "volume", "backup")
	steps := regexp.MustCompile("first run `(.*?)` .* until `(.*?)` shows (\\S+), .* add `(.*?)`").FindStringSubmatch(warning)
	if steps == nil {
		t.Fatalf("the backup gives no advice:\n%s", warning)
	}
	v.AwaitInTask("cache", steps[1])
	v.AwaitInTask("cache", steps[2]+" | grep "+steps[3])
	v.Succeed("m1", "docker service update --quiet --no-resolve-image --args '"+server+" "+steps[4]+"' cache")

	wantKeys := func(when string) {
		t.Helper()
		if got := v.AwaitInTask("cache", "redis-cli ping | grep -q PONG && redis-cli dbsize"); got != "3\n" {
			t.Errorf("%s, Redis has %q keys, want 3", when, got)
		}
	}
	wantKeys("after the advice")
	if _, output, code := v.Try("m1", "volume", "backup"); code != 0 || strings.Contains(output, "warning") {
		t.Errorf("after the advice, the backup exits with code %d:\n%s", code, output)
	}
	v.Must(v.Confirmed("cache", "--keep-old")...)
	wantKeys("after a restore")
}
