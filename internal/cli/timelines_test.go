package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cli"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// shippedRig is a generated swarm with one snapshot, and a configuration for its store.
type shippedRig struct {
	*deltatest.Writer
	t       *testing.T
	swarm   *swarmgen.Swarm
	dir     string
	shipped uint64            // the last index in the store
	words   map[string]string // what $NAME stands for in commands and patterns
}

func newShippedRig(t *testing.T, o swarmgen.Options) *shippedRig {
	dir := t.TempDir()
	s := swarmgen.New(t, filepath.Join(dir, "swarm"), o)
	r := &shippedRig{Writer: deltatest.New(t, s.Dir), t: t, swarm: s, dir: dir}
	r.words = map[string]string{"KEY": "-i " + r.IdentityFile, "DIR": dir, "STORE": r.Store.URL()}
	r.configure(r.Store.URL())
	r.words["FIRST"] = r.beginChain()
	return r
}

func (r *shippedRig) configure(stores ...string) {
	config := fmt.Sprintf("host: unix://%s/none.sock\nstate_dir: %[1]s/state\nstores: [%s]\n", r.dir, strings.Join(stores, ", "))
	require.NoError(r.t, os.WriteFile(r.dir+"/config.yaml", []byte(config), 0o600))
	r.t.Setenv("SWARMDR_CONFIG", r.dir+"/config.yaml")
}

// beginChain takes a snapshot, after which the next delta begins.
func (r *shippedRig) beginChain() string {
	m := r.Backup()
	r.shipped = m.Contents.Index
	return string(m.Name)
}

// write creates a secret and ships it. Names of deltas have times in milliseconds.
func (r *shippedRig) write(secret string) delta.Name {
	time.Sleep(2 * time.Millisecond)
	r.swarm.Secret(secret, []byte("hunter2"))
	name := r.Ship(r.shipped)
	r.shipped = name.Last
	return name
}

// recoverOnce ships the secrets old-1 and old-2, takes them back, and continues in timeline
// recovery with the secret new. $BOTH is the index of old-2 and of new.
func (r *shippedRig) recoverOnce() {
	fork := r.shipped
	r.swarm.Uncommitted(func() { r.write("old-1"); r.write("old-2") })
	time.Sleep(2 * time.Millisecond)
	r.swarm.Overwrite(fork + 1)
	now := time.Now()
	r.Timeline = &snapshot.Timeline{ID: "recovery", Recovery: "recovery", Parent: snapshot.InitialTimeline, ForkIndex: fork, Cause: "all-lost", Started: now, Follows: now}
	r.words["FORK"], r.words["SECOND"] = fmt.Sprint(fork), r.beginChain()
	r.words["BOTH"] = fmt.Sprint(r.write("new").Last)
}

// want runs a command line. Its output must match each pattern, or not match one that begins with "!".
func (r *shippedRig) want(code int, line string, patterns ...string) {
	r.t.Helper()
	fill := func(text string) string { return os.Expand(text, func(name string) string { return r.words[name] }) }
	var out bytes.Buffer
	got := cli.Main(strings.Fields(fill(line)), &terminal.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
	r.t.Logf("%s\n%s", line, &out)
	if got != code {
		r.t.Errorf("%s: exit code %d, want %d", line, got, code)
	}
	for _, pattern := range patterns {
		expr, absent := strings.CutPrefix(fill(pattern), "!")
		if regexp.MustCompile("(?m)"+expr).Match(out.Bytes()) == absent {
			r.t.Errorf("%s: want %q", line, fill(pattern))
		}
	}
}

func TestCommandsShowTimelines(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	r.write("good")
	r.want(0, "snapshot list", "SHIPPED LOG OF", "!TIMELINE")
	r.want(0, "log show --snapshot latest $KEY --since 1h", "good", "!TIMELINE")
	r.recoverOnce()

	for _, list := range []string{"snapshot list", "snapshot list --long"} {
		r.want(0, list, "^$FIRST +initial ", "^$SECOND +recovery ", "!warning",
			`initial +- +- +- +- +$BOTH +\S+ +ended$`, `recovery +initial +$FORK +\S+ +all-lost +$BOTH +\S+ +latest$`,
			`initial +\d+-$BOTH `, `recovery +$BOTH-$BOTH `)
		r.want(0, list+" -o json", `"timeline_id": "initial"`, `"latest": true`, `"ended": true`, `"first_index": $BOTH,`)
	}
	r.want(0, "snapshot show latest", "timeline +recovery, which left initial after index $FORK at .*, cause all-lost")
	r.want(0, "snapshot show latest --timeline initial", "^$FIRST", "!timeline")
	r.want(0, "snapshot verify latest $KEY", "^  timeline recovery")
	r.want(0, "snapshot verify latest -o json", `"timeline": "recovery"`)

	show := "log show --snapshot latest $KEY --since 1h --kind secret"
	r.want(0, show, "^INDEX +TIMELINE +TERM", `^$BOTH\*? +initial .* old-2`, `^$BOTH\*? +recovery .* new`)
	r.want(0, show+" -o text", `^entry $BOTH\*? of timeline initial, term`)
	r.want(0, show+" -o json", `"index":$BOTH,"term":\d+,"timeline":"recovery"`)
	r.want(0, show+" --timeline recovery", "good", "new", "!old-")
}

func TestTimelineFlag(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	r.recoverOnce()
	for _, line := range []string{
		"log state secrets --snapshot latest --at $BOTH",
		"log diff latest@$FORK latest@$BOTH",
		"log diff $FORK $BOTH --snapshot latest",
		"log export secret old-2 --snapshot latest --at $BOTH --reveal --out $DIR/old-2",
	} {
		r.want(2, line+" $KEY", "several timelines match $BOTH: initial .* and recovery", "--timeline ID")
		r.want(0, line+" $KEY --timeline initial", "old-2", `!\bnew\b`)
	}
	r.want(0, "snapshot verify latest $KEY --at $BOTH --timeline initial", "^$FIRST: good", "2 secrets")
	r.want(0, "snapshot fetch latest $KEY --at $BOTH --timeline initial --out $DIR/then", "^$FIRST: ", "to index $BOTH")
	r.want(2, "log state --snapshot $FIRST $KEY --timeline recovery", "is of timeline initial")

	for _, line := range []string{
		"log state", "log show", "log verify", "log diff 1 2", "log diff $DIR/swarm@1", "log export secret new --out -", "services",
		"key check", "recover plan", "recover run --confirm abc", "recover undelete --all-missing",
	} {
		r.want(2, line+" --dir $DIR/swarm --timeline initial", "--timeline needs --snapshot")
	}
	r.want(2, "snapshot verify --all --timeline initial", "not --all")
	r.want(2, "snapshot copy --all --to file://$DIR/copy --timeline initial", "not --all")
}

func TestListWarnsOfOldHistories(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	require.NoError(t, os.CopyFS(r.dir+"/before", os.DirFS(r.Dir)))
	r.write("lost")
	r.words["SECOND"] = r.beginChain()
	r.want(0, "snapshot list", "!warning")
	r.Dir = r.dir + "/before"
	r.beginChain()
	r.want(0, "snapshot list -o json", "^warning: an older swarmdr has stored several histories .* does not continue $SECOND", `"mixed": true`)
}
