package bench

import (
	"errors"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// BenchmarkQuorumHanging compares `swarmdr quorum` while three of seven managers hang with the same
// command on a healthy swarm. A check waits 1.4 s for hanging managers.
func BenchmarkQuorumHanging(b *testing.B) {
	l := labtest.Up(b, lab.Options{Managers: 7, Autolock: true})
	asker, err := l.Node("m7")
	require.NoError(b, err)
	var well, hanging time.Duration
	for b.Loop() {
		well += timedQuorum(b, asker)
		signal(b, l, syscall.SIGSTOP, "m2", "m3", "m4")
		hanging += timedQuorum(b, asker)
		signal(b, l, syscall.SIGCONT, "m2", "m3", "m4")
		time.Sleep(settleTime)
	}
	b.ReportMetric(well.Seconds()/float64(b.N), "well-s")
	b.ReportMetric(hanging.Seconds()/float64(b.N), "hanging-s")
}

func timedQuorum(b *testing.B, on *lab.Node) time.Duration {
	b.Helper()
	begin := time.Now()
	err := on.Command(b.Context(), "swarmdr", "quorum").Run()
	if exit := new(exec.ExitError); err != nil && (!errors.As(err, &exit) || exit.ExitCode() > 2) {
		b.Fatal(err)
	}
	return time.Since(begin)
}

func signal(b *testing.B, l *lab.Lab, s syscall.Signal, names ...string) {
	b.Helper()
	for _, name := range names {
		n, err := l.Node(name)
		require.NoError(b, err)
		require.NoError(b, syscall.Kill(n.PID(), s))
	}
}
