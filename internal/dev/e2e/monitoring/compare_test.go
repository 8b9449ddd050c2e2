package monitoring_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// dockerTimeout is how long docker may take to report a leader. Without a leader it fails only after
// 20 s.
const dockerTimeout = 5 * time.Second

// comparison polls docker and swarmdr on each manager, and sums the duration of their disagreements by
// current fault.
type comparison struct {
	*e2e.Fixture
	now   func() (what, alone string) // the current fault, and the manager that it leaves without a quorum
	stop  context.CancelFunc
	tasks sync.WaitGroup

	mu      sync.Mutex
	seconds map[string]float64 // by disagreement
	first   map[string]string  // the first example of each, in full
	looks   int
}

func compareVerdicts(f *e2e.Fixture, now func() (what, alone string)) *comparison {
	ctx, stop := context.WithCancel(f.Context())
	c := &comparison{Fixture: f, now: now, stop: stop, seconds: map[string]float64{}, first: map[string]string{}}
	for _, name := range f.Managers() {
		c.tasks.Go(func() {
			for ctx.Err() == nil {
				next := time.After(time.Second)
				c.compare(ctx, name)
				<-next
			}
		})
	}
	return c
}

// compare queries docker before and after swarmdr, and ignores the sample if docker's answer has
// changed.
func (c *comparison) compare(ctx context.Context, name string) {
	begin := time.Now()
	what, alone := c.now()
	before, leader := c.askDocker(ctx, name)
	said, text := c.askSwarmdr(ctx, name)
	after, nextLeader := c.askDocker(ctx, name)
	if ctx.Err() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.looks++
	wrong := map[string]string{"led": "lost", "leaderless": "well"}
	if now, _ := c.now(); before != after || leader != nextLeader || wrong[before] != said || what != now {
		return
	}
	if alone == name && before == "led" {
		return // an isolated leader reports itself as the leader for up to 17 s
	}
	key := fmt.Sprintf("%-18s docker: %-10s  swarmdr: %s", what, before, said)
	c.seconds[key] += time.Since(begin).Seconds()
	if c.first[key] == "" {
		c.first[key] = fmt.Sprintf("%s on %s\n%s", begin.Format("15:04:05"), name, text)
		c.Log(key, c.first[key])
	}
}

// askDocker returns "led", "leaderless" or "silent", and the leader.
func (c *comparison) askDocker(ctx context.Context, name string) (word, leader string) {
	ctx, cancel := context.WithTimeout(ctx, dockerTimeout)
	defer cancel()
	api, err := c.Node(name).Client()
	if err != nil {
		return "silent", ""
	}
	defer api.Close()
	if _, err := api.Ping(ctx, client.PingOptions{}); err != nil {
		return "silent", ""
	}
	info, err := api.Info(ctx, client.InfoOptions{})
	if err == nil && !info.Info.Swarm.ControlAvailable {
		return "silent", "" // locked, or not a manager
	}
	list, err := api.NodeList(ctx, client.NodeListOptions{})
	if err != nil {
		return "leaderless", ""
	}
	voters, reachable := 0, 0
	for _, n := range list.Items {
		if n.ManagerStatus == nil {
			continue
		}
		voters++
		if n.ManagerStatus.Leader {
			leader = n.ID
		}
		if n.ManagerStatus.Reachability == "reachable" {
			reachable++
		}
	}
	if leader != "" && reachable >= quorum.Majority(voters) {
		return "led", leader
	}
	return "leaderless", ""
}

// askSwarmdr returns "well", "lost" or "unknown".
func (c *comparison) askSwarmdr(ctx context.Context, name string) (word, text string) {
	cmd := c.Node(name).Command(ctx, e2e.Exe, "quorum", "-o", "json")
	out, _ := cmd.Output() // the exit code only repeats the status
	var q health.Quorum
	if err := json.Unmarshal(out, &q); err != nil {
		return "unknown", ""
	}
	lost := slices.ContainsFunc(q.Findings, func(f quorum.Finding) bool { return f.Code == quorum.CodeLost || f.Code == quorum.CodeNoLeader })
	switch {
	case lost:
		return "lost", string(out)
	case q.HasQuorum:
		return "well", string(out)
	}
	return "unknown", string(out)
}

// end reports the table of disagreements.
func (c *comparison) end() {
	c.Helper()
	c.stop()
	c.tasks.Wait()
	var table, examples []string
	for key, seconds := range c.seconds {
		table = append(table, fmt.Sprintf("%6.1f s  %s", seconds, key))
		examples = append(examples, key+"\n"+c.first[key])
	}
	slices.Sort(table)
	c.Logf("%d looks, disagreements:\n%s", c.looks, strings.Join(table, "\n"))
	if len(table) > 0 {
		c.Errorf("they disagree; the first of each kind:\n%s", strings.Join(examples, "\n"))
	}
}
