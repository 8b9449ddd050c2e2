package cause

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// start returns the commands that start dockerd and unlock the manager.
func (e Evidence) start() []string { return e.thenUnlock(e.Control.Start...) }

func (e Evidence) thenUnlock(start ...string) []string {
	if e.Autolock && len(start) > 0 && e.mayFindQuorum() { // without one, the unlock would hang
		return append(slices.Clone(start), "swarmdr key unlock")
	}
	return start
}

// restart returns the commands that restart dockerd, with others to run while it is stopped.
func (e Evidence) restart(meanwhile ...string) []string {
	if len(e.Control.Stop) == 0 {
		return nil
	}
	if e.State == Down && len(meanwhile) == 0 {
		return e.start()
	}
	return slices.Concat(e.Control.Stop, meanwhile, e.start())
}

// thenRestart returns a fix that restarts dockerd after its commands, unless the manager runs or
// only waits for its key.
func (e Evidence) thenRestart(text string, commands ...string) Fix {
	if e.running() || e.State == Locked {
		return Fix{text, commands}
	}
	return Fix{text + " Then restart dockerd.", append(commands, e.restart()...)}
}

// answers reports whether dockerd has started, with or without its manager.
func (e Evidence) answers() bool { return e.State != Down && e.State != Hung }

func (e Evidence) running() bool { return e.State == Serving || e.State == Leaderless }

// setOption returns a command that replaces a value in dockerd's configuration, and keeps the
// old file. jq is not installed on every host.
func (e Evidence) setOption(name, value string) string {
	script := fmt.Sprintf(`s#("%s"\s*:\s*)(true|"[^"]*")#\1%s#`, name, value)
	return "sed -i.bak -zE " + sanitize.ShellWord(script) + " " + sanitize.ShellWord(e.Config.File)
}

func (e Evidence) configInvalid() *Cause {
	evidence := e.quote("unable to configure the Docker daemon")
	if e.Config.Error != "" { // it names the line, so it is better evidence than dockerd's log
		evidence = []string{e.Config.Error}
	}
	if len(evidence) == 0 || e.Config.File == "" {
		return nil
	}
	text := fmt.Sprintf("dockerd cannot start, because %s is invalid.", e.Config.File)
	if e.answers() {
		text = fmt.Sprintf("dockerd will not start again, because %s is invalid.", e.Config.File)
	}
	return &Cause{Problem: text, Evidence: evidence, later: e.answers(), Fixes: []Fix{
		e.thenRestart("Correct the file.", "${EDITOR:-vi} "+sanitize.ShellWord(e.Config.File)),
	}}
}

// plainPath matches the paths that need no escaping in JSON or in a script of sed.
var plainPath = regexp.MustCompile(`^[\w./-]+$`)

func (e Evidence) dataRootMoved() *Cause {
	if e.OtherRoot == "" {
		return nil
	}
	old := path.Dir(e.Dir)
	c := &Cause{
		Problem:  "The data root of dockerd has changed, so dockerd does not find its swarm.",
		Detail:   "Do not run `docker swarm init` or `join`.",
		Evidence: []string{"dockerd uses " + e.OtherRoot + ", which contains no swarm.", "The manager's files are in " + e.Dir + "."},
	}
	var back Fix
	switch {
	case e.Config.UsernsRemap && path.Dir(e.OtherRoot) == old:
		c.Evidence = append(c.Evidence, e.Config.File+" sets userns-remap, which moves the data root into a subdirectory.")
		back = e.thenRestart("Switch userns-remap off.", e.setOption("userns-remap", `""`))
	case e.OtherRoot == path.Dir(old):
		back = e.thenRestart(fmt.Sprintf("Set userns-remap in %s again, to the user with the subordinate IDs %s.", cmp.Or(e.Config.File, "daemon.json"), path.Base(old)))
	case e.Config.DataRoot && plainPath.MatchString(old):
		back = e.thenRestart("Set data-root back to "+old+".", e.setOption("data-root", `"`+old+`"`))
	case e.OtherRoot == e.Config.SnapRoot:
		back = Fix{"The snap has taken the place of the Docker Engine that ran this swarm. Disable the snap, and start the other dockerd.",
			e.thenUnlock("snap stop --disable docker", "systemctl enable docker.socket docker.service", "systemctl restart docker.socket docker.service")}
	case old == e.Config.SnapRoot:
		back = Fix{"The snap ran this swarm, and another Docker Engine has taken its place. Disable the other dockerd, and start the snap.",
			e.thenUnlock("systemctl disable --now docker.socket docker.service", "snap start --enable docker", "snap restart docker")}
	default:
		back = e.thenRestart("Set the data root of dockerd back to " + old + ".")
	}
	c.Fixes = []Fix{back, {Text: "To keep the new data root, stop dockerd and move all of the old one there. It also contains the volumes and images."}}
	return c
}

func (e Evidence) engineError() *Cause {
	hasFailed := e.lastError() != "" || e.State == Inactive || e.State == Failed
	if !hasFailed || !e.isSwarmNode() || e.running() || e.State == Locked {
		return nil
	}
	c := &Cause{Problem: "dockerd has failed, and swarmdr does not know the cause.", Evidence: e.quote("")}
	switch e.State {
	case Failed:
		c.Problem = "dockerd runs, but its swarm node has failed, and swarmdr does not know the cause."
	case Inactive:
		c.Problem = "dockerd runs, but has not started the manager in " + e.Dir + "."
		c.Detail = "Do not run `docker swarm init` or `join`."
	}
	if e.answers() && e.quorumLost() != nil { // as after a failed `docker swarm init --force-new-cluster`
		c.Runbook = "quorum-lost"
		c.Fixes = []Fix{
			{"A restart alone cannot bring the quorum back. Plan a recovery, which changes nothing unless you agree.", []string{plan}},
			{"If the other managers can return, start them first. Then correct what dockerd reports, if anything, and restart it.", e.restart()},
		}
		return c
	}
	c.Fixes = []Fix{{"Correct what dockerd reports, if anything, and restart it.", e.restart()}}
	if e.LogCommand != "" {
		c.Fixes = append(c.Fixes, Fix{"If it fails again, read its log.", []string{e.LogCommand}})
	}
	if !e.IsWorker {
		c.Fixes = append(c.Fixes, Fix{"If the error is about the swarm's files, plan a recovery. The plan changes nothing.", []string{plan}})
	}
	return c
}

// engineHung does not apply to a manager that is cut off, whose API is slow for that reason.
func (e Evidence) engineHung() *Cause {
	if e.State != Hung || !e.isSwarmNode() || e.Planned || e.LostAddr.IsValid() || e.quorumLost() != nil {
		return nil
	}
	return &Cause{Problem: "dockerd does not answer.", Detail: "It is starting, overloaded or hung.", Evidence: e.logTail(), Fixes: []Fix{
		{"Wait a minute. If dockerd still does not answer, restart it.", e.restart()},
	}}
}

func (e Evidence) engineStopped() *Cause {
	if e.State != Down || !e.isSwarmNode() || e.Planned {
		return nil
	}
	c := &Cause{Problem: "dockerd is not running.", Evidence: e.logTail(), Fixes: []Fix{{"Start dockerd.", e.start()}}}
	for _, line := range slices.Backward(e.Log) {
		if strings.Contains(line, shutdownLine) {
			c.Evidence = []string{"log: " + line}
		}
		if containsAny(line, shutdownLine, "Starting up") {
			break
		}
	}
	if e.Verdict.Voters > 1 {
		c.Fixes[0].Text = "Start dockerd, unless the swarm was recovered without this manager."
	}
	if all := e.Verdict.Diagnosis.ToStartFirst(); len(all) > 1 && e.Autolock {
		c.Fixes[0].Text += " It must run on " + words.List(reach.Names(all)) + " before you unlock a manager. Then run `swarmdr status` again."
	}
	return c
}
