package health

import (
	"context"
	"os"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/raftsize"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// MemberReader reads the voters from the log on disk. It caches them until the log changes, because
// reading a large log is slow. It is not safe for concurrent use.
type MemberReader struct {
	Key func(context.Context) (unlock.Key, error)

	end     raftlog.End
	members Members
}

// Read returns the voters in the log of the swarm directory dir.
func (r *MemberReader) Read(ctx context.Context, dir string) (Members, error) {
	end, err := raftlog.ReadEnd(os.DirFS(dir), r.end)
	same := err == nil && end.Term == r.end.Term && end.Index == r.end.Index && end.Self == r.end.Self
	r.end = end
	if !same || len(r.members.Voters) == 0 {
		r.members, err = r.replay(ctx, dir)
	}
	return r.members, err
}

func (r *MemberReader) replay(ctx context.Context, dir string) (Members, error) {
	key, err := r.Key(ctx)
	if err != nil {
		return Members{}, err
	}
	proof, err := snapshot.VerifyLiveDir(dir, key)
	if err != nil {
		return Members{}, err
	}
	m := Members{Self: proof.Contents.NodeID, Lease: loggedLease(proof.State), StateBytes: raftsize.Next(proof.State.Objects())}
	for _, member := range proof.State.Members {
		v, err := loggedVoter(proof.State, member)
		if err != nil {
			return Members{}, err
		}
		m.Voters = append(m.Voters, v)
	}
	return m, nil
}

func loggedVoter(st *raftlog.State, m raftlog.Member) (quorum.Voter, error) {
	v := quorum.Voter{ID: m.NodeID, Addr: m.Addr}
	n, err := st.Node(m.NodeID)
	if err != nil || n == nil {
		return v, err
	}
	v.Labels = n.Spec.Annotations.Labels
	if n.Description != nil {
		v.Hostname = n.Description.Hostname
		if n.Description.Engine != nil {
			v.Engine = n.Description.Engine.EngineVersion
		}
	}
	return v, nil
}
