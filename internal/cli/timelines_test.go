package cli_test

import (
	"bytes"
	"fmt"
	"io"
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
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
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
	if o.Autolock {
		var err error
		r.Key, err = unlock.ParseKey(s.UnlockKey())
		require.NoError(t, err)
	}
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

// recoverOnce ships the secrets old-1 and old-2, rewinds them, and continues in timeline recovery with
// the secret new. $BOTH is the index of old-2 and of new.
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
func (r *shippedRig) want(code int, line string, patterns ...string) string {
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
	return out.String()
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
	r.want(0, "snapshot show latest", "timeline +recovery, forked from initial after index $FORK at .*, cause all-lost")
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
	tier.Need(t, tier.Quick)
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
	r.want(2, "log state --snapshot $FIRST $KEY --timeline recovery", "belongs to timeline initial")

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

func TestVerifyAllChecksTheShippedLog(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	old := r.write("a")
	r.write("b")
	r.beginChain()
	r.recoverOnce()
	r.want(0, "snapshot verify --all $KEY", "^shipped log: 5 deltas read, 0 skipped$", "found 0 gaps or forks.$", "of timeline recovery")

	r.swarm.Secrets("unshipped", 2)
	r.beginChain()
	r.write("c")
	r.want(8, "snapshot verify --all", "^log-gap: no delta of timeline recovery has the entries", "--accept-breaks")
	r.want(0, "snapshot protect latest --accept-breaks --reason stopped")
	r.want(0, "snapshot verify --all", "^log-gap: ", "accepted: stopped")

	forged := r.forge("forged")
	r.want(5, "snapshot verify --all $KEY", forged.String()+": its signer is not authenticated by a manager of this swarm")
	r.Damage(old)
	r.want(5, "snapshot verify --all", old.String()+": the delta is damaged")
	r.want(0, "snapshot verify --all --sample 1/2000000000", "^shipped log: 5 deltas read, 2 skipped$")
}

// forge ships a secret with a signer that no manager has signed.
func (r *shippedRig) forge(secret string) delta.Name {
	r.swarm.Secret(secret, []byte("forged"))
	sealer, err := delta.NewSealer(r.swarm.ClusterID(), "node", r.Recipients, r.Signer)
	require.NoError(r.t, err)
	return r.Put(sealer, r.Batch(r.shipped))
}

// rehearse begins timeline rehearse, and then writes to the initial one again.
func (r *shippedRig) rehearse() {
	now := time.Now()
	r.Timeline = &snapshot.Timeline{ID: "rehearse", Recovery: "rehearse", Parent: snapshot.InitialTimeline, ForkIndex: r.shipped, Cause: "all-lost", Started: now, Follows: now}
	r.beginChain()
	r.Timeline = nil
	r.write("production")
}

func TestAcceptingBreaksNamesTheRealTimeline(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	r.rehearse()
	r.want(0, "snapshot copy --all --to file://$DIR/senior")
	r.want(0, "snapshot show latest --store file://$DIR/senior", "^$FIRST")
	r.Timeline, r.shipped = &snapshot.Timeline{ID: "rehearse"}, r.shipped-1
	r.write("rehearsal")
	r.want(0, "snapshot list", "^warning: .*several timelines match the latest", `rehearse .* rival$`)
	r.want(8, "snapshot verify --all", "^fork: timelines initial and rehearse were both live", "found 1 gap or fork.$")
	r.want(2, "snapshot protect latest --accept-breaks --reason rehearsal", "--timeline ID")

	time.Sleep(2 * time.Millisecond)
	r.want(0, "snapshot protect latest --timeline initial --accept-breaks --reason rehearsal", "^$FIRST: protected")
	r.want(0, "snapshot copy --all --to file://$DIR/copy")
	for _, store := range []string{"$STORE", "file://$DIR/copy"} {
		r.want(0, "snapshot verify --all --store "+store, "accepted: rehearsal")
		r.want(0, "snapshot show latest --store "+store, "^$FIRST")
	}

	r.write("again")
	r.Timeline, r.shipped = nil, r.shipped-2
	r.write("both")
	r.want(8, "snapshot verify --all", "^fork: ", "!accepted: ")

	// The last acceptance decides, even if all snapshots of the timeline have a marker.
	for _, id := range []string{"rehearse", "initial", "rehearse"} {
		time.Sleep(2 * time.Millisecond)
		r.want(0, "snapshot protect latest --accept-breaks --reason again --timeline "+id)
		r.want(0, "snapshot list", id+" .* latest$")
	}
}

func TestOldManagerHidesNoRecovery(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	r.recoverOnce()
	r.Timeline = nil
	r.write("returned")
	r.beginChain()
	r.want(2, "snapshot show latest", "several timelines match")
}

func TestRivalInAnotherStoreIsNamed(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	r.rehearse()
	r.want(0, "snapshot copy latest --to file://$DIR/alone")
	r.configure("file://"+r.dir+"/alone", r.Store.URL())
	r.want(0, "log state secrets --snapshot latest $KEY", "timeline initial is used, because .* timeline rehearse")
}

func TestCopyCarriesTheShippedLog(t *testing.T) {
	tier.Need(t, tier.Quick)
	r := newShippedRig(t, swarmgen.Options{})
	first := r.write("a")
	r.want(0, "snapshot copy $FIRST --to file://$DIR/named", "!delta")
	r.want(0, "snapshot list --store file://$DIR/named", "!SHIPPED")
	r.want(0, "snapshot copy latest --to file://$DIR/latest", "^  with 1 delta of")
	r.write("b")
	r.write("c")
	r.beginChain()
	r.write("d")
	r.want(0, "snapshot copy latest --to file://$DIR/latest -o json", `"deltas": 3`)
	r.want(0, "snapshot verify --all $KEY --store file://$DIR/latest", "4 deltas read", "found 0 gaps or forks")

	r.recoverOnce()
	for range 2 {
		r.want(0, "snapshot copy --all --to file://$DIR/all", "with 6 deltas", "with 1 delta ")
	}
	r.want(0, "log state secrets --snapshot latest $KEY --store file://$DIR/all --at $BOTH --timeline initial", "old-2")
	r.want(0, "log state secrets --snapshot latest $KEY --store file://$DIR/all", "new", "!old-")

	r.Damage(first)
	r.want(5, "snapshot copy --all --to file://$DIR/rest -o json", first.String()+": the delta is damaged", `"deltas": 5`)
	r.want(5, "snapshot copy --all --store file://$DIR/all --to $STORE", "in $STORE: .*the delta is damaged")
	r.Remove(first)
	r.want(0, "snapshot copy --all --store file://$DIR/all --to $STORE")
	r.want(0, "snapshot verify --all $KEY", "7 deltas read")
}

func TestResealCarriesTheShippedLog(t *testing.T) {
	tier.Need(t, tier.Quick)
	r := newShippedRig(t, swarmgen.Options{Autolock: true})
	require.NoError(t, os.WriteFile(r.dir+"/unlock.key", []byte(r.swarm.UnlockKey()), 0o600))
	other := deltatest.New(t, "")
	r.words["UNLOCK"], r.words["TO"] = "--unlock-key-file "+r.dir+"/unlock.key", "-r "+other.Recipients.Names()[0]+" --to "+other.Store.URL()
	r.words["TARGET"] = "-i " + other.IdentityFile + " --store " + other.Store.URL()
	id := r.swarm.Secret("removed", []byte("hunter2"))
	r.swarm.RemoveSecret(id)
	r.write("kept")
	r.recoverOnce()

	r.want(0, "snapshot reseal latest $KEY $TO", "the shipped log is skipped, because signing it needs the unlock key", "!with 1 delta")
	r.want(0, "snapshot reseal latest $KEY $TO $UNLOCK -o json", `"deltas": 1`, `"resealed"`)
	orphan := snapshot.Name(r.words["FIRST"]).Archive()
	require.NoError(t, other.Store.Put(t.Context(), orphan, func(io.Writer) error { return nil }))
	r.want(0, "snapshot reseal --all $KEY $TO $UNLOCK", "with 3 deltas", "with 1 delta ")
	r.want(0, "snapshot verify --all $TARGET $UNLOCK", "4 deltas read")
	r.want(0, "snapshot verify latest $TARGET $UNLOCK", "replayed to index $BOTH")
	show := "log show --snapshot latest --since 2020-01-01 -o json $UNLOCK "
	if before, after := r.want(0, show+"$KEY", "removed"), r.want(0, show+"$TARGET"); before != after {
		t.Error("the resealed log differs")
	}
	r.want(6, "snapshot reseal latest $KEY $UNLOCK -r "+r.Recipients.Names()[0]+" --to "+other.Store.URL(), "object exists")

	forged := r.forge("forged")
	r.want(5, "snapshot reseal latest $KEY $TO $UNLOCK", forged.String()+": its signer is not authenticated by a manager of this swarm")
	r.want(0, "log state secrets --snapshot latest $TARGET $UNLOCK", "new", "!forged")
}

func TestLatestIsReadFromTheFurthestStore(t *testing.T) {
	r := newShippedRig(t, swarmgen.Options{})
	r.words["EARLY"] = fmt.Sprint(r.write("early").Last)
	r.want(0, "snapshot copy --all --to file://$DIR/stale")
	late := r.write("late")
	r.words["LATE"], r.words["THEN"] = fmt.Sprint(late.Last), time.Now().Format(time.RFC3339Nano)
	r.want(0, "snapshot copy --all --to file://$DIR/second")
	r.configure("file://"+r.dir+"/config.yaml", "file://"+r.dir+"/stale", r.Store.URL(), "file://"+r.dir+"/second")

	state := "log state secrets --snapshot latest $KEY"
	for _, at := range []string{"", " --at $LATE", " --at $THEN"} {
		r.want(0, state+at, " late ", "$STORE is used", "skipped a store: .*config.yaml")
	}
	r.want(0, state+" --at $EARLY", "$DIR/stale is used")
	r.want(0, state+" --store file://$DIR/stale", " early ", "! late ", "!is used")
	r.want(0, "snapshot fetch latest $KEY --out $DIR/fetched", "to index $LATE")
	r.Damage(late)
	r.want(0, state, " late ", "$DIR/second is used", "the delta is damaged")

	// The other stores have missed the recovery, and have the higher indexes.
	r.want(0, "snapshot copy --all --store file://$DIR/stale --to file://$DIR/recovered")
	r.swarm.Uncommitted(func() { r.write("lost-1"); r.write("lost-2"); r.write("lost-3") })
	r.swarm.Overwrite(late.Last + 1)
	now := time.Now()
	r.Store = file.New(r.dir + "/recovered")
	r.Timeline = &snapshot.Timeline{ID: "recovery", Recovery: "recovery", Parent: snapshot.InitialTimeline, ForkIndex: late.Last, Cause: "all-lost", Started: now, Follows: now}
	r.beginChain()
	r.configure(r.words["STORE"], r.Store.URL())
	r.want(0, state, " late ", "!lost", "$DIR/recovered is used")
}
