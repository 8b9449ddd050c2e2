package raftlog

import (
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

const (
	taskNetworks = 11
	taskEndpoint = 12
)

// Updates of a task change these fields. The rest, which is most of the task, never changes or is
// churn.
var (
	statusFields   = wire.Fields{{Number: taskStatusState}, {Number: statusErr}}
	taskProgress   = wire.Fields{{Number: taskNode}, {Number: taskStatus, Below: statusFields}, {Number: taskDesiredState}}
	taskAllocation = wire.Fields{
		{Number: taskNode}, {Number: taskStatus, Below: statusFields}, {Number: taskDesiredState}, {Number: taskNetworks}, {Number: taskEndpoint},
	}
)

// progressFields returns the fields to compare first.
func progressFields(before []byte) wire.Fields {
	if api.TaskState(wire.Uint(before, taskStatus, taskStatusState)) <= api.TaskStatePending {
		return taskAllocation
	}
	return taskProgress
}

// taskPhrase describes a task. Usually only its state changes.
func (d *describer) taskPhrase(path string, c *wire.Change) (phrase string, known bool) {
	switch path {
	case "status.state":
		d.hasState = true
		return enumArrow(c, "new") + inParentheses(wire.Bytes(d.after, taskStatus, statusErr)), true
	case "desiredState":
		return "wanted " + enumArrow(c, "new"), true
	case "nodeId":
		if c.Before == "" {
			return "assigned to node " + text(c.After), true
		}
		return "node " + arrow(c, "none"), true
	case "status.err":
		return d.taskError(c), true
	}
	switch c.Path[0] {
	case "status", "specVersion":
		return "", true
	case "networks", "endpoint":
		return "addresses allocated", true
	}
	if key, ok := strings.CutPrefix(path, "serviceAnnotations.labels."); ok {
		return setPhrase("label "+key, c), true
	}
	if rest, ok := strings.CutPrefix(path, "spec."); ok {
		return templatePhrase(rest, c)
	}
	return "", false
}

// taskError returns "" if the phrase about the state already has the error.
func (d *describer) taskError(c *wire.Change) string {
	if d.hasState || c.After == "" {
		return ""
	}
	return "error" + inParentheses(wire.Bytes(d.after, taskStatus, statusErr))
}
