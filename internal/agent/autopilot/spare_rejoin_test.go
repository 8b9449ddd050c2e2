package autopilot

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func TestWhoMayInvite(t *testing.T) {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{})
	m2 := s.Join("m2", "10.0.0.2:2377").NodeID
	s.Update(func(tx store.Tx) error {
		cluster := store.GetCluster(tx, s.ClusterID())
		cluster.BlacklistedCertificates = map[string]*api.BlacklistedCertificate{"stolen": {}}
		return store.UpdateCluster(tx, cluster)
	})
	proof, err := snapshot.VerifyDir(os.DirFS(s.Dir), unlock.Key{})
	require.NoError(t, err)

	for name, c := range map[string]struct {
		from, witness string
		refusal       error
	}{
		"a manager of its log":         {m2, m2, nil},
		"a manager promoted since":     {"new", m2, nil},
		"a removed manager":            {"stolen", m2, errInviterRemoved},
		"managers that its log lacks":  {"new", "new", errForced},
		"nobody but itself as witness": {m2, s.NodeID(), errForced},
	} {
		err := refuseByLog(proof.State, membership.Invitation{NodeID: s.NodeID(), From: c.from, Witnesses: []string{c.witness}})
		if errors.Is(err, errKeepsLog) != (c.refusal != nil) || !errors.Is(err, c.refusal) {
			t.Errorf("%s: %v; want %v", name, err, c.refusal)
		}
	}
}

func rejoinTest(t *testing.T, test func(*testing.T, *fakeDockerd, membership.Request)) {
	d, invitation := newReplacedManager(t)
	d.bubble(func(t *testing.T) { test(t, d, invitation) })
}

func TestInvitedManagerRejoinsAsAWorker(t *testing.T) {
	rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
		var wg sync.WaitGroup
		wg.Go(func() { d.run() })
		synctest.Wait()
		require.NoError(t, d.answer(invitation))
		wg.Wait()

		d.wantCalls("leave", "join 192.0.2.1:2377")
		d.wantRejoining(false)
		o := d.joined
		wantList(t, "join options", []string{o.Token.Reveal(), o.Availability, o.ListenAddr, o.AdvertiseAddr, o.DataPathAddr},
			workerToken, "drain", "0.0.0.0:2477", "192.0.2.3:2477", "198.51.100.3")
	})
}

func TestInvitationIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*fakeDockerd, *membership.Request)
		err     error // nil: the error names the other node
	}{
		"it is for another node":    {func(_ *fakeDockerd, r *membership.Request) { r.Invitation.NodeID = "id-other" }, nil},
		"its sender was removed":    {func(_ *fakeDockerd, r *membership.Request) { r.From = "id-removed" }, errInviterRemoved},
		"the log has no witness":    {func(_ *fakeDockerd, r *membership.Request) { r.Invitation.Witnesses = nil }, errForced},
		"the manager has a leader":  {func(d *fakeDockerd, _ *membership.Request) { d.serving = true }, errHasLeader},
		"the unlock key is wrong":   {func(d *fakeDockerd, _ *membership.Request) { d.key = newKey(d.t) }, errLogUnreadable},
		"the key source is failing": {func(d *fakeDockerd, _ *membership.Request) { d.inject("key", refuse) }, errLogUnreadable},
	} {
		t.Run(name, func(t *testing.T) {
			rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
				c.prepare(d, &invitation)
				if err := d.answer(invitation); c.err != nil {
					wantError(t, err, c.err)
				} else {
					wantText(t, err, "id-other")
				}
				d.wantRejoining(false)
				d.run()
				d.wantCalls()
			})
		})
	}
}

func TestAcceptedInvitationIsDropped(t *testing.T) {
	for name, meanwhile := range map[string]func(*fakeDockerd){
		"it has expired":           func(*fakeDockerd) { time.Sleep(membership.InvitationTTL + time.Second) },
		"the mode is advise":       func(d *fakeDockerd) { d.config.Autopilot.Mode = "advise" },
		"its file is damaged":      func(d *fakeDockerd) { d.writeState("rejoin.json", "{") },
		"the manager has a leader": func(d *fakeDockerd) { d.serving = true },
		"the host has joined":      func(d *fakeDockerd) { d.writeCertificate("id-new", nodecert.WorkerRole) },
	} {
		t.Run(name, func(t *testing.T) {
			rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
				require.NoError(t, d.answer(invitation))
				d.wantRejoining(true)
				meanwhile(d)
				d.run()
				d.wantCalls()
				d.wantRejoining(false)
			})
		})
	}
}

func TestRejoinOutlastsFailures(t *testing.T) {
	const first, second = "join 192.0.2.1:2377", "join 192.0.2.2:2377"
	for name, c := range map[string]struct {
		prepare func(*fakeDockerd)
		want    []string
	}{
		"dockerd hangs": {func(d *fakeDockerd) { d.inject("leave", hang) }, []string{"leave", "restart", "leave", first}},
		"the restart fails": {
			func(d *fakeDockerd) { d.inject("leave", refuse); d.inject("restart", refuse) },
			[]string{"leave", "restart", "leave", second},
		},
		"a manager is down": {func(d *fakeDockerd) { d.inject("join", refuse) }, []string{"leave", first, "leave", second}},
	} {
		t.Run(name, func(t *testing.T) {
			rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
				c.prepare(d)
				require.NoError(t, d.answer(invitation))
				d.run()
				d.wantCalls(c.want...)
				d.wantRejoining(false)
			})
		})
	}
}

func TestRestartedDockerdGetsTimeToLeave(t *testing.T) {
	for name, c := range map[string]struct {
		stall    time.Duration // after each start of dockerd
		restarts int
		isStuck  bool
	}{
		"a stalled handshake": {2 * time.Minute, 1, false},
		"a lasting fault":     {time.Hour, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
				stalled := func(context.Context) error {
					time.Sleep(15 * time.Second)
					if time.Since(d.activeAt) < c.stall {
						return errInjected
					}
					return nil
				}
				d.activeAt = time.Now()
				d.inject("leave", slices.Repeat([]func(context.Context) error{stalled}, 100)...)
				require.NoError(t, d.answer(invitation))
				d.runFor(5 * time.Minute)
				d.wantRejoining(c.isStuck)
				if got := strings.Count(strings.Join(d.calls, " "), "restart"); got != c.restarts {
					t.Errorf("dockerd was restarted %d times, want %d", got, c.restarts)
				}
			})
		})
	}
}

// After leaving, the host has neither a certificate nor its addresses. Only the saved
// invitation lets it join.
func TestNextAgentResumesAnInterruptedRejoin(t *testing.T) {
	rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
		d.inject("join", hang)
		require.NoError(t, d.answer(invitation))
		d.run()
		d.wantRejoining(true)

		d.startAgent()
		d.run()
		d.wantCalls("leave", "join 192.0.2.1:2377", "leave", "join 192.0.2.1:2377")
		d.wantRejoining(false)
		wantText(t, d.joined.AdvertiseAddr, "192.0.2.3:2477")
	})
}

func TestOldContainersAreRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*fakeDockerd)
		joins     bool
	}{
		"the agent starts again":     {func(*fakeDockerd) {}, true},
		"the invitation has expired": {func(*fakeDockerd) { time.Sleep(membership.InvitationTTL) }, false},
		"somebody has joined it":     {func(d *fakeDockerd) { d.writeCertificate("id-new", nodecert.WorkerRole) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
				d.inject("remove", refuse, hang)
				require.NoError(t, d.answer(invitation))
				d.run()
				d.wantCalls("leave", "leave") // no join while the old containers exist

				c.meanwhile(d)
				d.startAgent()
				d.run()
				d.wantRejoining(false)
				if joined := len(d.joined.Remotes) > 0; d.cleared != invitation.Invitation.NodeID || joined != c.joins {
					t.Errorf("it removed the containers of %q, and joined is %v", d.cleared, joined)
				}
			})
		})
	}
}

// The removal can reach the log between the invitation and the agent's next start.
func TestSavedInvitationNamesItsSender(t *testing.T) {
	rejoinTest(t, func(t *testing.T, d *fakeDockerd, invitation membership.Request) {
		require.NoError(t, d.answer(invitation))
		note, err := os.ReadFile(notePath(d.config.StateDir))
		require.NoError(t, err)
		d.writeState("rejoin.json", strings.Replace(string(note), invitation.From+`",`, `id-removed",`, 1))
		d.run()
		d.wantCalls()
		d.wantRejoining(false)
	})
}

func TestRejoinAfterAMissedRotation(t *testing.T) {
	type swarm = *swarmgen.Swarm
	force := func(s swarm, m2 api.RaftMember) { s.RemoveMember(m2.RaftID); s.Elect(); s.Secrets("own", 1) }
	for name, c := range map[string]struct {
		write       func(swarm, api.RaftMember)
		from, knows string
		refuse      error
		keptKey     bool
	}{
		"an old copy":               {write: func(s swarm, _ api.RaftMember) { s.Elect() }},
		"an old copy, compacted":    {write: func(s swarm, _ api.RaftMember) { s.Snapshot(0) }},
		"forced":                    {write: force, refuse: errMaybeForced},
		"forced, not yet elected":   {write: func(s swarm, m2 api.RaftMember) { s.RemoveMember(m2.RaftID) }, refuse: errMaybeForced},
		"forced, and joined":        {write: func(s swarm, m2 api.RaftMember) { force(s, m2); s.Join("m9", "192.0.2.9:2377"); s.Secrets("more", 1) }, refuse: errMaybeForced},
		"alone in a raft snapshot":  {write: func(s swarm, m2 api.RaftMember) { s.RemoveMember(m2.RaftID); s.Secrets("own", 1); s.Snapshot(0) }, refuse: errMaybeForced},
		"dockerd knows no witness":  {knows: "id-m9", from: "id-m9", refuse: errMaybeForced},
		"an unknown inviter":        {from: "id-new", refuse: errInviterUnknown},
		"a kept key, a new inviter": {keptKey: true, from: "id-new"},
		"a kept key, forced":        {keptKey: true, write: force, refuse: errForced},
	} {
		t.Run(name, func(t *testing.T) {
			d, invitation := newManagerWithLog(t, c.write)
			old := d.key
			d.key, invitation.From = newKey(t), cmp.Or(c.from, invitation.From)
			d.write("state.json", `[{"node_id":"`+cmp.Or(c.knows, invitation.Invitation.Witnesses[0])+`","addr":"192.0.2.2:2377"}]`)
			if c.keptKey {
				d.config.UnlockKeyFile = filepath.Join(t.TempDir(), "unlock.key")
				require.NoError(t, keyring.Write(d.config.UnlockKeyFile, old))
				_, err := keyring.Replace(d.config.UnlockKeyFile, d.key)
				require.NoError(t, err)
			}
			d.bubble(func(t *testing.T) {
				err := d.answer(invitation)
				d.run()
				if c.refuse != nil {
					wantError(t, err, c.refuse)
					d.wantCalls()
					return
				}
				require.NoError(t, err)
				d.wantCalls("leave", "join 192.0.2.1:2377")
			})
		})
	}
}
