package swarmstate

import (
	"fmt"
	"reflect"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Rewind returns the state of a log at an earlier index, changed so that the manager self
// can lead from it. Keys and certificates stay as in the last state of the log:
// the files on disk and the workers hold them. Swarmdr's own objects are removed.
func Rewind(log *raftlog.Log, index uint64, now *raftlog.State) (*raftlog.State, error) {
	st, err := log.State(raftlog.StateOptions{Through: index})
	if err != nil {
		return nil, err
	}
	if err := keepKeys(st, now); err != nil {
		return nil, err
	}
	RemoveOwn(st)
	return st, keepManager(st, now, log.Self().NodeID)
}

// keepKeys copies the keys and certificates of now into the earlier cluster object.
func keepKeys(st, now *raftlog.State) error {
	then, err := st.Cluster()
	if err != nil {
		return err
	}
	today, err := now.Cluster()
	if err != nil {
		return err
	}
	kept := then.Copy()
	kept.RootCA = today.RootCA
	kept.UnlockKeys = today.UnlockKeys
	kept.Spec.CAConfig = today.Spec.CAConfig
	kept.Spec.EncryptionConfig = today.Spec.EncryptionConfig
	kept.NetworkBootstrapKeys = today.NetworkBootstrapKeys
	kept.EncryptionKeyLamportClock = today.EncryptionKeyLamportClock
	kept.BlacklistedCertificates = today.BlacklistedCertificates
	if reflect.DeepEqual(then, kept) {
		return nil // keep an unchanged object as dockerd wrote it
	}
	return put(st, kept)
}

// keepManager makes sure that the node exists and is a manager. Without its node object dockerd treats
// the swarm as new and creates another ingress network (swarmkit manager.go, becomeLeader). As a
// worker the node could not lead.
func keepManager(st, now *raftlog.State, id string) error {
	node, err := st.Node(id)
	if err != nil {
		return err
	}
	if node == nil {
		if node, err = now.Node(id); err != nil || node == nil {
			return err
		}
	}
	if node.Role == api.NodeRoleManager && node.Spec.DesiredRole == api.NodeRoleManager {
		if _, ok := st.Object(raftlog.KindNode, id); ok {
			return nil
		}
	}
	node.Role, node.Spec.DesiredRole = api.NodeRoleManager, api.NodeRoleManager
	return put(st, node)
}

func put(st *raftlog.State, v api.StoreObject) error {
	o, err := raftlog.NewObject(v)
	if err != nil {
		return err
	}
	if old, ok := st.Object(o.Kind, o.ID); ok && old.Newer() {
		return fmt.Errorf("change %s: %w", old, raftlog.ErrNewerFormat)
	}
	return st.Put(o)
}
