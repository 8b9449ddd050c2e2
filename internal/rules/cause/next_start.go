package cause

import "fmt"

// Conflict is an option of dockerd with which a swarm node does not start.
type Conflict struct {
	// Text is a clause, such as "live-restore is on".
	Option, Text string
	// Value is what it is set to, and Allowed what a swarm node needs. Both are JSON.
	Value, Allowed string
	// IsFlag means that it is on the command line, and not in Config.File.
	IsFlag bool
}

// Boot is what keeps systemd from starting the running dockerd at the next boot.
type Boot struct {
	Unit   string
	IsSnap bool
	// Masked and Disabled are the state of Unit. Disabled also means that no other unit starts it.
	Masked, Disabled bool
	// OnRequest means that the socket of the disabled Unit will listen, but that no agent will use it.
	OnRequest bool
}

func (e Evidence) isSwarmNode() bool { return e.Dir != "" || e.IsWorker }

// conflictOf returns the rule for one option.
func conflictOf(option string) func(Evidence) *Cause {
	return func(e Evidence) *Cause {
		for _, c := range e.Config.Conflicts {
			if c.Option == option && e.isSwarmNode() {
				return e.conflict(c)
			}
		}
		return nil
	}
}

func (e Evidence) conflict(o Conflict) *Cause {
	c := &Cause{Problem: "dockerd cannot start a swarm node while " + o.Text + ".", Evidence: e.quote(o.Option), later: e.answers()}
	if e.answers() {
		c.Problem = "dockerd will not start again, because " + o.Text + " and this host is a swarm node."
	}
	if o.IsFlag {
		c.Evidence = append(c.Evidence, "The command line of dockerd has --"+o.Option+".")
		c.Fixes = []Fix{e.thenRestart("Remove --" + o.Option + " from the unit or script that starts dockerd.")}
		return c
	}
	c.Evidence = append(c.Evidence, fmt.Sprintf("%s has %q: %s.", e.Config.File, o.Option, o.Value))
	c.Fixes = []Fix{e.thenRestart(fmt.Sprintf("Set %s to %s.", o.Option, o.Allowed), e.setOption(o.Option, o.Allowed))}
	return c
}

func (e Evidence) notEnabled() *Cause {
	b := e.Config.Boot
	if !e.isSwarmNode() || !(b.Masked || b.Disabled) {
		return nil
	}
	enable := "systemctl enable " + b.Unit
	if b.IsSnap {
		enable = "snap start --enable docker"
	}
	c := &Cause{later: true, Fixes: []Fix{{"Enable it. This does not restart dockerd.", []string{enable}}}}
	switch {
	case b.Masked:
		c.Problem = "dockerd will not start after a reboot, because " + b.Unit + " is masked."
		c.Fixes = []Fix{{"Unmask and enable it. This does not restart dockerd.", []string{"systemctl unmask " + b.Unit, enable}}}
	case b.OnRequest:
		c.Problem = "dockerd will not start after a reboot until a client connects to it, because " + b.Unit + " is not enabled."
		c.Evidence = []string{"Only its socket starts at boot. This host has no enabled agent that would connect to it."}
	default:
		c.Problem = "dockerd will not start after a reboot, because " + b.Unit + " is not enabled."
		c.Evidence = []string{"No socket or other unit starts it at boot."}
	}
	return c
}
