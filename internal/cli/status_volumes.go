package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func checkDataNodes(ctx context.Context, h *host.Host, summary *status.Summary) {
	var nodeIDs []string
	for _, b := range summary.Data.All() {
		if b.Requested && !b.Unchanged && b.NodeID != "" && (b.Problem == "" || !b.At.IsZero()) {
			nodeIDs = append(nodeIDs, b.NodeID)
		}
	}
	if summary.ServicesError != "" || len(nodeIDs) == 0 {
		return
	}
	problems, err := volume.CheckNodes(ctx, h, nodeIDs)
	if err != nil {
		summary.WarnOfNode("data-node-unreachable", "", "the nodes with data cannot be checked: "+err.Error())
	}
	for _, p := range slices.Backward(problems) {
		code, remedy := "data-node-unreachable", ""
		if errors.Is(p.Err, restic.ErrUnusable) {
			code, remedy = "restic-unusable", ". Install restic on "+p.Hostname
		} else if errors.Is(p.Err, volume.ErrNoAgent) {
			remedy = ". Run `swarmdr setup` on " + p.Hostname + ", or start its agent"
		}
		if errors.Is(p.Err, volume.ErrNodeDown) && !p.Manager {
			summary.WarnOfNode(code, p.Hostname, describeLostWorker(summary, p))
			continue
		}
		summary.WarnOfNode(code, p.Hostname, fmt.Sprintf("%s cannot back up its data: %v%s", p.Hostname, p.Err, remedy))
	}
}

func describeLostWorker(summary *status.Summary, p volume.NodeProblem) string {
	var services []string
	for _, b := range summary.Data.All() {
		if b.NodeID == p.NodeID {
			services = append(services, b.Service)
		}
	}
	return fmt.Sprintf("the worker %s is down, and has the data of %s. If it is lost, run `swarmdr recover plan --kit FILE --worker %s=ssh://root@ADDRESS` with the address of a new host or of another node",
		p.Hostname, words.List(services), shellQuote(p.Hostname))
}

// isWorker is false for a manager that fails to start, which still lists itself as a manager.
func isWorker(ctx context.Context, h *host.Host) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	client, err := h.Engine()
	if err != nil || !client.IsLocal() {
		return false
	}
	st, err := client.Status(ctx)
	return err == nil && st.State == engine.StateActive && !st.ControlAvailable && len(st.Remotes) > 0 && st.Remotes[st.NodeID] == ""
}

// printWorker exits with code 3 unless the host is set up as a worker: the check of a demoted manager
// must not pass.
func (o *statusOptions) printWorker(ctx context.Context, s *terminal.Streams, h *host.Host) error {
	w := struct {
		Status      quorum.Status `json:"status"`
		Role        string        `json:"role"`
		Restic      string        `json:"restic,omitempty"`
		ResticError string        `json:"restic_error,omitempty"`
	}{Role: "worker"}
	program, err := restic.Find(ctx, h.Config.Volumes.Restic)
	w.Restic = program.Version
	text, style := "version "+w.Restic, terminal.Plain
	if err != nil {
		w.Status, w.ResticError = quorum.StatusWarning, err.Error()
		text, style = w.ResticError, terminal.Warning
	}
	role := "This node is a worker. For the swarm and its backups, run `swarmdr status` on a manager."
	switch c := h.Config; {
	case len(c.Schedules)+len(c.Recipients) > 0:
		w.Status, role = quorum.StatusUnknown, role+" This host has the configuration of a manager."
	case c.Stores[0].URL == config.Default().Stores[0].URL:
		w.Status, role = quorum.StatusUnknown, role+" To back up its volumes, run `swarmdr setup --store URL` here."
	}
	if o.json() {
		err = terminal.WriteJSON(s.Out, w)
	} else {
		_, err = fmt.Fprint(s.Out, s.Screen.Field("Role", 10, terminal.Plain, role), s.Screen.Field("restic", 10, style, text))
	}
	if err == nil && w.Status != quorum.StatusOK {
		return exitStatus{int(w.Status)}
	}
	return err
}
