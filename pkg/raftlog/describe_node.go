package raftlog

import (
	"encoding/json"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/raftlog/internal/wire"
)

// nodePhrase distinguishes the role in the certificate from the desired role,
// which changes first.
func (d *describer) nodePhrase(path string, c *wire.Change) (phrase string, known bool) {
	switch path {
	case "role":
		return enumArrow(c, "worker"), true
	case "spec.desiredRole":
		return "desired role " + enumArrow(c, "worker"), true
	case "spec.availability":
		return "availability " + enumArrow(c, "active"), true
	case "spec.membership":
		return "membership " + enumArrow(c, "pending"), true
	case "status.state":
		return enumArrow(c, "unknown") + inParentheses(wire.Bytes(d.after, nodeStatus, statusMessage)), true
	case "status.addr":
		return "address " + arrow(c, "none"), true
	case "description.hostname":
		return "host name " + arrow(c, "none"), true
	case "description.engine.engineVersion":
		return "engine " + arrow(c, "none"), true
	case "description":
		return d.firstReport(c), true
	case "certificate.status.state":
		return "certificate " + enumArrow(c, "unknown"), true
	case "certificate.role":
		return "certificate for " + enumArrow(c, "worker"), true
	case "certificate.certificate":
		return "certificate written", true
	case "certificate.csr":
		return "certificate requested", true
	}
	if key, ok := strings.CutPrefix(path, "description.engine.labels."); ok {
		return setPhrase("engine label "+key, c), true
	}
	if len(c.Path) == 2 && c.Path[0] == "attachments" {
		return attachedPhrase(c), true
	}
	if below(path, "attachments") || below(path, "attachment") {
		return "network addresses changed", true
	}
	return "", c.Path[0] == "status"
}

// attachedPhrase names the network to which a node's load balancer is attached.
func attachedPhrase(c *wire.Change) string {
	value := c.After
	phrase := "attached to network "
	if c.After == "" {
		value = c.Before
		phrase = "detached from network "
	}
	var a struct {
		Network struct {
			Spec struct{ Annotations struct{ Name string } }
		}
	}
	if json.Unmarshal([]byte(value), &a) != nil {
		return "network addresses changed"
	}
	return phrase + a.Network.Spec.Annotations.Name
}

func (d *describer) firstReport(c *wire.Change) string {
	if c.After == "" {
		return "description removed"
	}
	phrase := "host " + string(wire.Bytes(d.after, nodeDescription, descriptionHost))
	if version := wire.Bytes(d.after, nodeDescription, descriptionEngine, engineVersion); len(version) > 0 {
		phrase += ", engine " + string(version)
	}
	return phrase
}

func inParentheses(reason []byte) string {
	if len(reason) == 0 {
		return ""
	}
	return " (" + string(reason) + ")"
}
