package probe

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// CorrectView corrects the view by probing the other managers: the leader lists a dead one
// as reachable for some seconds.
func CorrectView(ctx context.Context, view quorum.View, self string) quorum.View {
	var addrs []string
	for _, v := range view.Voters {
		addrs = append(addrs, v.Addr)
	}
	for i, r := range Peers(ctx, addrs, 0) {
		v := &view.Voters[i]
		if v.ID != self {
			v.Reach = quorum.Combine(v.Reach, r.Reach(v.ID))
		}
	}
	return view
}
