package recover

import (
	"context"
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

type notingOverlay struct {
	Overlay
	ContainerStarter
	f   *fakeManagers
	err error
}

func (o notingOverlay) NoteContainers(_ context.Context, manager string) error {
	o.f.calls = append(o.f.calls, "note "+manager)
	return o.err
}

func TestContainersAreNotedBeforeEachLeave(t *testing.T) {
	m := Manager{Name: "m2", NodeID: "id-m2"}
	st := Status{State: StateError}
	for name, leave := range map[string]func(context.Context, *run, Daemon) error{
		"lost":     func(ctx context.Context, r *run, d Daemon) error { return r.joiner.leaveLost(ctx, m, d, st) },
		"broken":   func(ctx context.Context, r *run, _ Daemon) error { return r.joiner.leaveBroken(ctx, m.Name) },
		"rewound":  func(ctx context.Context, r *run, _ Daemon) error { return r.joiner.leaveRewound(ctx, m.Name) },
		"expelled": func(ctx context.Context, r *run, d Daemon) error { return r.joiner.expel(ctx, m.Name, d, "other") },
	} {
		bubble(t, name, func(t *testing.T) {
			f := newFakeManagers(t)
			f.state[m.Name] = st.State
			d := fakeManager{f: f, name: m.Name}
			r := f.run("m1", Broken{Hostname: m.Name, NodeID: m.NodeID})
			r.plan().Evidence.Managers = []Manager{m}

			r.o.Overlay = notingOverlay{f: f, err: errFault}
			if err := leave(t.Context(), r, d); !errors.Is(err, errFault) || f.state[m.Name] == StateInactive {
				t.Fatalf("left without a note: %v", err)
			}
			r.o.Overlay = notingOverlay{f: f}
			require.NoError(t, leave(t.Context(), r, d))
			f.calls = f.calls[len(f.calls)-2:]
			f.wantCalls(t, "note m2, leave m2")
		})
	}
}
