package autopilot

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// fakeDockerd is the dockerd behind a real Spare, with real swarm and state directories. It is a fake
// because a real one cannot be made to hang or fail at a chosen call.
//
// It is not safe for concurrent use: change it only while the Spare does not run.
type fakeDockerd struct {
	t       *testing.T
	dir     string
	config  config.Config
	spare   *Spare
	key     unlock.Key
	serving bool // its swarm has a leader

	restartTime time.Duration
	activeAt    time.Time
	// faults has the results of the next calls by verb. The calls after those succeed.
	faults map[string][]func(context.Context) error
	// calls lists the calls that change something, such as "join 192.0.2.1:2377".
	calls  []string
	joined engine.JoinOptions
	// cleared is the node ID whose task containers were removed.
	cleared string
}

func newDockerd(t *testing.T) *fakeDockerd {
	d := &fakeDockerd{t: t, dir: filepath.Join(t.TempDir(), "swarm"), config: testConfig(t), faults: map[string][]func(context.Context) error{}}
	d.startAgent()
	return d
}

// startAgent replaces the Spare with a new instance, which has only the state on disk.
func (d *fakeDockerd) startAgent() {
	d.spare = NewSpare(SpareOptions{
		Config: func() *config.Config { return &d.config }, Dir: d.dir, Engine: d, Restart: d.restart,
		Key:     func(ctx context.Context) (unlock.Key, error) { return d.key, d.fault(ctx, "key") },
		Serving: func() bool { return d.serving }, Reaches: func() []string { return []string{"id-m2"} },
		Log: slog.New(slog.DiscardHandler),
	})
}

// newWorker returns the worker id-w1, which joined through id-m1.
func newWorker(t *testing.T) *fakeDockerd {
	d := newDockerd(t)
	d.writeCertificate("id-w1", nodecert.WorkerRole)
	d.write("state.json", `[{"node_id":"id-m1","addr":"192.0.2.1:2377"}]`)
	d.write("docker-state.json", `{"RemoteAddr":"192.0.2.1:2377"}`)
	return d
}

// newReplacedManager returns an autolocked manager with a raft log, and a valid invitation
// for it. Its log lists id-removed as a removed node. Call it outside of a synctest bubble.
func newReplacedManager(t *testing.T) (*fakeDockerd, membership.Request) {
	return newManagerWithLog(t, nil)
}

// newManagerWithLog is like newReplacedManager, but calls write, if it is not nil, to append further
// entries.
func newManagerWithLog(t *testing.T, write func(s *swarmgen.Swarm, m2 api.RaftMember)) (*fakeDockerd, membership.Request) {
	d := newDockerd(t)
	s := swarmgen.New(t, d.dir, swarmgen.Options{Autolock: true})
	member := s.Join("m2", "192.0.2.2:2377")
	m2 := member.NodeID
	s.Update(func(tx store.Tx) error {
		cluster := store.GetCluster(tx, s.ClusterID())
		cluster.BlacklistedCertificates = map[string]*api.BlacklistedCertificate{"id-removed": {}}
		return store.UpdateCluster(tx, cluster)
	})
	if write != nil {
		write(s, member)
	}
	s.Close()
	var err error
	d.key, err = unlock.ParseKey(s.UnlockKey())
	require.NoError(t, err)
	d.write("docker-state.json", `{"ListenAddr":"0.0.0.0:2477","AdvertiseAddr":"192.0.2.3:2477","DataPathAddr":"198.51.100.3"}`)
	return d, membership.Request{From: m2, Order: membership.OrderRejoin, Invitation: &membership.Invitation{
		NodeID: s.NodeID(), Token: workerToken, Availability: "drain", Witnesses: []string{m2},
		Managers: []string{"192.0.2.1:2377", "192.0.2.2:2377"},
	}}
}

func writeFile(t *testing.T, path, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

func (d *fakeDockerd) write(name, text string) { writeFile(d.t, filepath.Join(d.dir, name), text) }

func (d *fakeDockerd) writeState(name, text string) {
	writeFile(d.t, filepath.Join(d.config.StateDir, name), text)
}

func (d *fakeDockerd) writeCertificate(nodeID, role string) {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(d.t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: nodeID, OrganizationalUnit: []string{role}}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(d.t, err)
	d.write(nodecert.CertFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

// run runs the Spare for a minute of virtual time, and then stops it.
func (d *fakeDockerd) run() { d.runFor(time.Minute) }

func (d *fakeDockerd) runFor(duration time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), duration)
	defer cancel()
	require.NoError(d.t, d.spare.Run(ctx))
}

// bubble runs test in virtual time, with a Spare that belongs to the bubble.
func (d *fakeDockerd) bubble(test func(*testing.T)) {
	synctest.Test(d.t, func(t *testing.T) {
		d.t = t
		d.startAgent()
		test(t)
	})
}

func (d *fakeDockerd) answer(r membership.Request) error {
	_, err := d.spare.Answer(d.t.Context(), r)
	return err
}

func (d *fakeDockerd) report() membership.Report {
	r, err := d.spare.Answer(d.t.Context(), membership.Request{Nonce: "nonce"})
	require.NoError(d.t, err)
	return r
}

func (d *fakeDockerd) wantCalls(want ...string) {
	d.t.Helper()
	wantList(d.t, "calls", d.calls, want...)
}

func (d *fakeDockerd) wantRejoining(want bool) {
	d.t.Helper()
	if got := Rejoining(d.config.StateDir); got != want {
		d.t.Errorf("Rejoining is %v, want %v", got, want)
	}
}

func (d *fakeDockerd) inject(verb string, faults ...func(context.Context) error) {
	d.faults[verb] = append(d.faults[verb], faults...)
}

func refuse(context.Context) error { return errInjected }

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func (d *fakeDockerd) fault(ctx context.Context, verb string) error {
	next := d.faults[verb]
	if len(next) == 0 {
		return ctx.Err()
	}
	d.faults[verb] = next[1:]
	return next[0](ctx)
}

func (d *fakeDockerd) call(ctx context.Context, words ...string) error {
	d.calls = append(d.calls, strings.Join(words, " "))
	return d.fault(ctx, words[0])
}

func (d *fakeDockerd) restart(ctx context.Context) error {
	d.activeAt = time.Now().Add(d.restartTime)
	return d.call(ctx, "restart")
}

func (d *fakeDockerd) EngineVersion(context.Context) (string, error) { return "28.5.2", nil }

func (d *fakeDockerd) Status(context.Context) (engine.Status, error) {
	if time.Now().Before(d.activeAt) {
		return engine.Status{State: engine.StatePending}, nil
	}
	return engine.Status{State: engine.StateActive}, nil
}

func (d *fakeDockerd) Managers(ctx context.Context) ([]engine.Node, error) {
	if !d.serving {
		return nil, hang(ctx)
	}
	return []engine.Node{{Leader: true}}, nil
}

func (d *fakeDockerd) LeaveForce(ctx context.Context) error {
	if err := d.call(ctx, "leave"); err != nil {
		return err
	}
	require.NoError(d.t, os.RemoveAll(d.dir))
	return os.Mkdir(d.dir, 0o700)
}

func (d *fakeDockerd) RemoveTaskContainers(ctx context.Context, nodeID string) error {
	err := d.fault(ctx, "remove")
	if err == nil {
		d.cleared = nodeID
	}
	return err
}

func (d *fakeDockerd) Join(ctx context.Context, o engine.JoinOptions) error {
	if err := d.call(ctx, "join", o.Remotes[0]); err != nil {
		return err
	}
	d.joined = o
	d.writeCertificate("id-new", nodecert.WorkerRole)
	return nil
}
