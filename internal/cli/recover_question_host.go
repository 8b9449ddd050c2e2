package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// hostAnswer is the operator's choice of a host for a lost node.
type hostAnswer struct {
	recovery.OldNode
	// text is the last answer, and the default for the next one.
	text string
	// url is empty if no host takes the node's place.
	url string
	// isRepeated means that the operator was asked again, and has kept the host.
	isRepeated bool
}

// survivorTakes reports whether this host takes the place of a node that no other host replaces.
func survivorTakes(q *restore.Question, n recovery.OldNode) bool {
	return q.HasSurvivor && (n.Manager || q.HasQuorum)
}

// defaultAnswer returns "" if the operator must type one.
func defaultAnswer(q *restore.Question, n recovery.OldNode) string {
	d := q.Diagnosis
	known := d.Node(n.NodeID)
	switch d.DefaultFor(known) {
	case reach.GiveUp:
		return "none"
	case reach.OwnHost:
		if known.NewAddr != "" {
			return known.NewAddr
		}
		if cause.IPOf(n.Addr).IsGlobalUnicast() { // the swarm may list a loopback address
			return "same"
		}
	case reach.Keep, reach.NotAsked:
		if q.HasQuorum {
			return "skip"
		}
		if !n.Manager {
			return "none"
		}
	case reach.NoDefault:
	}
	return ""
}

func hostQuestion(q *restore.Question, a *hostAnswer) string {
	question := fmt.Sprintf("Which host replaces the %s %s? ", roleOf(a.OldNode), sanitize.Text(a.Name))
	if a.url != "" {
		return question + "Correct any problem shown above and press Enter to check the same host again, or name another host. Nothing was changed."
	}
	question += `Answer with [USER@]ADDRESS, with "same" for its old address, or with `
	if survivorTakes(q, a.OldNode) {
		question += `"none", so that the node is removed and this host takes its services and data.`
	} else {
		question += `"here" for this host.`
	}
	mayHaveMoved := q.OldAddress != "" || (q.HasSurvivor && a.Manager)
	if mayHaveMoved && !q.Diagnosis.Node(a.NodeID).DiskFails {
		question += " If it only has a new address, answer with that, and it keeps its data."
	}
	if q.HasQuorum && q.Diagnosis.Node(a.NodeID).Role != reach.Promoted { // each plan removes a stale node that does not answer
		question += ` "skip" leaves the node as it is.`
	}
	return question
}

// hostLabel shows what Enter does.
func (d *hostDialog) hostLabel(a *hostAnswer) string {
	if a.text == "" {
		return "Host"
	}
	effect := ""
	switch url, _ := d.urlFor(a.OldNode, a.text); { // that answer was accepted before
	case a.text == "skip":
		effect = ", it stays as it is"
	case a.url == "" && url != "" && a.text != "none": // the default is its own host
		effect = ", it rejoins with its data"
	case url == sshURL(d.ownAddress):
		effect = ", its data moves to this host"
	case url == "" && a.Manager:
		effect = ", its data is not restored"
	case url == "":
		effect = ", only if it still runs"
	}
	return "Host [" + sanitize.Text(a.text) + effect + "]"
}

// askHost asks until the answer is well-formed, and updates the flags.
func (d *hostDialog) askHost(a *hostAnswer) {
	for question := hostQuestion(d.question, a); d.err == nil; {
		text := cmp.Or(unquote(d.prompt(d.c.Context(), question, d.hostLabel(a))), a.text)
		url, err := d.urlFor(a.OldNode, text)
		if err != nil {
			question = sanitize.Text(fmt.Sprintf("That answer cannot be used for %s: %v. Answer with [USER@]ADDRESS.", a.Name, err))
			continue
		}
		a.isRepeated = url == a.url
		if !a.isRepeated {
			d.forgetMove(a.Name)
		}
		a.text, a.url = text, url
		if url == "" && a.Manager && !d.question.HasQuorum {
			d.set("fenced", a.Name)
		}
		d.setHosts(roleOf(a.OldNode))
		return
	}
}

// urlFor returns "" for an answer that gives the node no host.
func (d *hostDialog) urlFor(n recovery.OldNode, answer string) (string, error) {
	switch {
	case answer == "":
		return "", errors.New("it is empty")
	case answer == "here", answer == "none" && survivorTakes(d.question, n):
		return sshURL(d.ownAddress), nil
	case answer == "none", answer == "skip":
		return "", nil
	case answer == "same" && n.Addr == "":
		return "", errors.New("its old address is not known")
	case answer == "same":
		answer = withoutPort(n.Addr)
	}
	url := sshURL(answer)
	if strings.HasPrefix(url, "tcp://") { // only the plan has the flags for TLS
		return url, nil
	}
	clients, err := host.OtherManagers{Named: []string{n.Name + "=" + url}}.Connect() // it sends no request
	host.CloseManagers(clients)
	return url, err
}

// setHosts replaces the values of --manager or --worker.
func (d *hostDialog) setHosts(role string) {
	must(d.c.Flags().Lookup(role).Value.(pflag.SliceValue).Replace(nil))
	for _, a := range d.answers {
		if a.url != "" && roleOf(a.OldNode) == role {
			d.set(role, a.Name+"="+a.url)
		}
	}
}

// answersFor returns the answers for these nodes, and for the nodes that share their hosts.
func (d *hostDialog) answersFor(names []string) []*hostAnswer {
	return slices.DeleteFunc(slices.Clone(d.answers), func(a *hostAnswer) bool {
		isNamed := func(other *hostAnswer) bool { return other.url == a.url && slices.Contains(names, other.Name) }
		return a.url == "" || !slices.ContainsFunc(d.answers, isNamed)
	})
}

func (d *hostDialog) isOtherHost(a *hostAnswer) bool {
	return a.url != "" && a.url != sshURL(d.ownAddress)
}

func (d *hostDialog) otherHosts() (urls []string) {
	for _, a := range d.answers {
		if d.isOtherHost(a) && !slices.Contains(urls, a.url) {
			urls = append(urls, a.url)
		}
	}
	return urls
}

// sshURL completes [USER@]ADDRESS, and leaves a URL as it is.
func sshURL(answer string) string {
	if strings.Contains(answer, "://") {
		return answer
	}
	user, addr, hasUser := strings.Cut(answer, "@")
	if !hasUser {
		user = host.LoginUser()
		addr = answer
	}
	if ip := net.ParseIP(addr); ip != nil && ip.To4() == nil {
		addr = "[" + addr + "]"
	}
	return "ssh://" + user + "@" + addr
}
