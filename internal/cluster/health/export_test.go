package health

import (
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// Check lets tests use a fake Engine.
var Check = check

// ResultOf is a check whose replies are given, so that it needs no socket. A voter listens unless the view has it as unreachable.
func ResultOf(self string, view quorum.View, apiErr error, agents map[string]Local) Result {
	f := &survey{source: "api", self: self, view: view}
	if apiErr != nil {
		f = offlineSurvey(Members{Self: self, Voters: view.Voters})
	}
	f.apiErr = apiErr
	f.local = agents[self]
	f.probedAt = time.Now()
	f.view.At = time.Now()
	f.replies = map[voterKey]voterReplies{}
	for _, v := range view.Voters {
		replies := voterReplies{port: probe.Result{Answer: probe.Answer{NodeID: v.ID}}, agent: agentReply{queried: true, err: syscall.ECONNREFUSED}}
		if v.Reach == quorum.Unreachable {
			replies.port = probe.Result{Err: syscall.ECONNREFUSED}
		}
		if local, hasAnswered := agents[v.ID]; hasAnswered {
			replies.agent = agentReply{queried: true, local: local}
		}
		f.replies[voterKey{v.ID, v.Addr}] = replies
	}
	return f.result(Options{})
}

// DataOf is ReadDataBackups whose replies are given.
func DataOf(model *workload.Model, newest []*volumes.Backup, storeError string, nodes []NodeReport) *DataBackups {
	d := &DataBackups{At: time.Now(), Policy: model.Policy().Volumes, Error: storeError}
	(&assessment{d, d.compare(model, newest), model.Policy(), nodes}).run()
	return d
}
