package workload_test

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestScenarios runs testdata/*.txt. A line is one of
//
//	node NAMES WORD...       mN is a manager and wN a worker; both are ready and active
//	service NAME WORD...     with an image that has a digest
//	task SERVICE NODE...     the history of one more slot, the oldest first; "-" is pending
//	if CHANGE NODE WORD...   prints the impact; " and " joins changes
//	needs                    prints the risks
//	movable, summary         print what these methods return
//
// or a line that [world.holdLine] reads. The ID of node m1 is id-m1.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T, input string) string {
		var w world
		var answer strings.Builder
		for line := range strings.Lines(input) {
			switch words := strings.Fields(line); words[0] {
			case "node":
				for name := range strings.SplitSeq(words[1], ",") {
					w.addNode(t, name, words[2:])
				}
			case "service":
				w.addService(t, words[1], words[2:])
			case "task":
				w.addSlot(words[1], words[2:])
			case "if":
				text := strings.Join(words[1:], " ")
				fmt.Fprintf(&answer, "%s: %s\n", text, cmp.Or(workload.New(w.Swarm).If(parseChanges(t, text)...).String(), "no impact"))
			case "needs":
				printNeeds(&answer, workload.New(w.Swarm).Needs())
			case "movable":
				fmt.Fprintln(&answer, "movable:", workload.New(w.Swarm).Movable())
			case "summary":
				summary := workload.New(w.Swarm).Summary()
				fmt.Fprintln(&answer, summary)
				for _, d := range summary.LocalData {
					fmt.Fprintln(&answer, d)
				}
			default:
				w.holdLine(t, &answer, words)
			}
		}
		return answer.String()
	})
}

func printNeeds(w io.Writer, needs []workload.Need) {
	for _, n := range needs {
		fmt.Fprintf(w, "%s: %d/%d on %v, %d matching, data %v on %v\n", n.Name, n.Running, n.Desired, n.Nodes, n.Matching, n.Data, n.DataNodes)
		for _, r := range n.Risks {
			fmt.Fprintf(w, "  %s: %s %s\n", r.Code, r.Text, r.Remedy)
		}
	}
}

type world struct{ workload.Swarm }

func (w *world) addNode(t *testing.T, name string, words []string) {
	n := workload.Node{
		ID: "id-" + name, Hostname: name, Manager: name[0] == 'm', Ready: true, Availability: workload.Active, Labels: map[string]string{},
		Platform: workload.Platform{OS: "linux", Arch: "x86_64"}, Resources: workload.Resources{NanoCPUs: 2e9, MemoryBytes: 4},
	}
	for _, word := range words {
		switch key, value, isPair := strings.Cut(word, "="); {
		case word == "down":
			n.Ready = false
		case word == "expected":
			n.Expected = true
		case word == workload.Drain || word == workload.Paused:
			n.Availability = word
		case key == "arch":
			n.Platform.Arch = value
		case isPair:
			n.Labels[key] = value
		default:
			t.Fatalf("unknown word %q", word)
		}
	}
	w.Nodes = append(w.Nodes, n)
}

func (w *world) addService(t *testing.T, name string, words []string) {
	s := workload.Service{ID: name, Name: name, Image: "app@sha256:1"}
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		number, _ := strconv.Atoi(value)
		switch key {
		case "global":
			s.Global = true
		case "job":
			s.Job = true
		case "updating":
			s.Updating = true
		case "label":
			s.Labels = map[string]string{"tier": value}
		case "image":
			s.Image = value
		case "where":
			s.Constraints = append(s.Constraints, value)
		case "arch":
			s.Platforms = append(s.Platforms, workload.Platform{OS: "linux", Arch: value})
		case "max":
			s.MaxPerNode = number
		case "memory":
			s.Reserved.MemoryBytes = int64(number)
		case "cpus":
			s.Reserved.NanoCPUs = int64(number) * 1e9
		case "port":
			s.HostPorts = append(s.HostPorts, value)
		case "volume", "bind", "tmpfs":
			s.Mounts = append(s.Mounts, parseMount(key, value))
		default:
			t.Fatalf("unknown word %q", word)
		}
	}
	w.Services = append(w.Services, s)
}

// parseMount reads SOURCE,driver=NAME,OPTION=VALUE.
func parseMount(kind, text string) workload.Mount {
	fields := strings.Split(text, ",")
	m := workload.Mount{Type: kind, Source: fields[0], Options: map[string]string{}}
	for _, field := range fields[1:] {
		key, value, _ := strings.Cut(field, "=")
		m.Options[key] = value
	}
	m.Driver = m.Options["driver"]
	return m
}

// addSlot takes NODE or NODE:STATE for each task. Only the last task should be running, unless its
// state is "left": then the swarm has abandoned it, but still lists it as running.
func (w *world) addSlot(service string, history []string) {
	s := w.service(service)
	s.Replicas++
	w.addTasks(service, s.Replicas, history)
}

func (w *world) service(name string) *workload.Service {
	return &w.Services[slices.IndexFunc(w.Services, func(s workload.Service) bool { return s.Name == name })]
}

func (w *world) addTasks(service string, slot int, history []string) {
	for i, word := range history {
		node, state, _ := strings.Cut(word, ":")
		task := workload.Task{
			ID: strconv.Itoa(len(w.Tasks)), ServiceID: service, Slot: slot, NodeID: "id-" + node,
			State: cmp.Or(state, "shutdown"), Desired: "shutdown", Created: time.Unix(int64(len(w.Tasks)), 0),
		}
		if i == len(history)-1 {
			task.State, task.Desired = cmp.Or(state, "running"), "running"
		}
		if node == "-" {
			task.NodeID, task.State, task.Error = "", "pending", "no suitable node"
		}
		task.HasContainer = task.State == "running" || task.State == "shutdown"
		switch state {
		case "withdrawn":
			task.State = "shutdown"
		case "evicted":
			task.State, task.HasContainer = "rejected", true
		case "rejected":
			task.Error = "No such image"
		case "nopath":
			task.State, task.Error = "rejected", "bind source path does not exist: /srv"
		case "failed":
			task.Error = "task: non-zero exit (1)"
		case "left":
			task.State, task.Desired = "running", "shutdown"
		}
		w.Tasks = append(w.Tasks, task)
	}
}

func parseChanges(t *testing.T, text string) (changes []workload.Change) {
	for one := range strings.SplitSeq(text, " and ") {
		words := strings.Fields(one)
		id, pairs := "id-"+words[1], map[string]string{}
		for _, word := range words[2:] {
			key, value, _ := strings.Cut(word, "=")
			pairs[key] = value
		}
		change, ok := map[string]workload.Change{
			"stop": workload.Stop(id), "promote": workload.SetRole(id, true), "demote": workload.SetRole(id, false),
			"drain": workload.SetAvailability(id, workload.Drain), "pause": workload.SetAvailability(id, workload.Paused),
			"activate": workload.SetAvailability(id, workload.Active), "label": workload.SetLabels(id, pairs),
			"return": workload.Return(id, pairs["id"], pairs["name"]), "remove": workload.Remove(id),
		}[words[0]]
		if !ok {
			t.Fatalf("unknown change %q", one)
		}
		changes = append(changes, change)
	}
	return changes
}
