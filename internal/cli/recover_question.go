package cli

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func roleOf(n recovery.OldNode) string {
	if n.Manager {
		return "manager"
	}
	return "worker"
}

func printOldNodes(b *sheet, q *restore.Question) {
	rows := [][4]string{{"OLD NODE", "ROLE", "OLD ADDRESS", "HAS DATA OF"}}
	for _, n := range q.Nodes {
		rows = append(rows, [4]string{n.Name, roleOf(n), cmp.Or(withoutPort(n.Addr), "-"), cmp.Or(b.list(n.Services), "-")})
	}
	b.table(rows)
	b.gap()
}

func withoutPort(addr string) string {
	if ip, _, err := net.SplitHostPort(addr); err == nil {
		return ip
	}
	return addr
}

func placeholderOf(n recovery.OldNode) string {
	return "ADDRESS_" + regexp.MustCompile(`[^A-Z0-9]+`).ReplaceAllString(strings.ToUpper(n.Name), "_")
}

// addressOf returns the address at which a node answers, or else a placeholder.
func addressOf(q *restore.Question, n recovery.OldNode) string {
	known := q.Diagnosis.Node(n.NodeID)
	if !known.Runs() || known.DiskFails {
		return placeholderOf(n)
	}
	return cmp.Or(known.NewAddr, withoutPort(n.Addr))
}

func hostFlag(q *restore.Question, n recovery.OldNode) string {
	return " --" + roleOf(n) + " " + shellQuote(n.Name+"="+sshURL(addressOf(q, n)))
}

// formatQuestion lists the old nodes, and ends with the command that gives each of them a host. hasAs means that flags has --as.
func formatQuestion(s *terminal.Streams, q *restore.Question, flags string, hasAs bool) string {
	if q.OldAddress != "" {
		return formatMoveQuestion(s, q, flags)
	}
	b := newSheet(s)
	var missing string
	if q.NeedsKit {
		missing += " --kit KITFILE"
	}
	if q.NeedsKit && len(q.Open()) == 0 {
		b.paragraph(whyKit(q) + " Copy it to this host, and run:")
		return b.String() + terminal.Command(0, "swarmdr recover plan"+missing+flags)
	}
	if q.NeedsFence && !hasAs {
		missing += " --as " + shellQuote(q.Self.Name)
	}
	if q.NeedsAddress {
		missing += " --advertise-addr " + placeholderOf(q.Self)
	}
	if q.NeedsFence {
		missing += " --fenced " + shellQuote(q.Self.Name)
	}
	for _, n := range q.Open() {
		missing += hostFlag(q, n)
	}
	printOldNodes(b, q)
	if q.HasQuorum { // otherwise the plan begins with that advice
		printDiagnosis(b, q)
	}
	if !q.HasSurvivor {
		b.paragraph("This host takes the place of " + q.Self.Name + ".")
	}
	if q.NeedsKit {
		b.paragraph(whyKit(q) + " Copy it to this host as KITFILE.")
	}
	if q.NeedsFence && len(q.Nodes) == 1 {
		b.paragraph("Run the next command with the address of this server. It confirms that the old server stays off:")
		return b.String() + terminal.Command(0, "swarmdr recover plan"+missing+flags)
	}
	b.paragraph("Each new host needs Docker Engine, swarmdr and restic. Nodes with the same address share one host, which may be this one.")
	printFirstLogins(b, q)
	mayStillWork := func(n recovery.OldNode) bool {
		return !n.Manager && !q.MayRejoin(n) && !q.Diagnosis.Node(n.NodeID).DiskFails
	}
	if slices.ContainsFunc(q.Open(), mayStillWork) {
		b.paragraph("Remove --worker from the next command for each worker that still runs. Otherwise it is replaced, with older data.")
	}
	b.paragraph("To give each node a host, fill in the new addresses. This confirms that the old managers stay off:")
	return b.String() + terminal.Command(0, "swarmdr recover plan"+missing+flags)
}

func whyKit(q *restore.Question) string {
	if len(q.Nodes) == 0 {
		return "This host is in no swarm. If a manager is left, use `swarmdr recover plan` there. Otherwise you need the recovery kit."
	}
	if q.OldAddress != "" || slices.ContainsFunc(q.Nodes, q.MayRejoin) {
		return "If a host has lost its disk, you need the recovery kit to restore its data."
	}
	return "To restore the data of the lost nodes, you need the recovery kit."
}

// printFirstLogins writes the commands that let ssh learn the host keys. Without them, the next plan would be refused.
func printFirstLogins(b *sheet, q *restore.Question) {
	nodes := q.Open()
	if len(nodes) == 0 {
		return
	}
	b.paragraph("First log in to each other host as yourself, and compare its fingerprint with its console:")
	for _, n := range nodes {
		b.WriteString(terminal.Command(0, "ssh "+shellQuote(host.LoginUser()+"@"+addressOf(q, n))+" true"))
	}
}

// hostDialog turns the answers to a question into flags of `recover plan`.
type hostDialog struct {
	*prompter
	c *cobra.Command
	// question and ownAddress are set by askHosts.
	question   *restore.Question
	ownAddress string
	answers    []*hostAnswer
	moves      []*restore.Move
}

func newHostDialog(c *cobra.Command, s *terminal.Streams) *hostDialog {
	return &hostDialog{prompter: &prompter{s: s, in: bufio.NewReader(s.In)}, c: c}
}

func (d *hostDialog) set(flag, value string) { must(d.c.Flags().Set(flag, value)) }

// askToReplace is for a swarm in which each absent node runs. It reports whether the operator wants to replace one anyway.
func (d *hostDialog) askToReplace(q *restore.Question) bool {
	absent := q.Diagnosis.Absent()
	problem, steps := reach.Explain(absent...)
	b := newSheet(d.s)
	b.paragraph(problem + ". " + steps.Sentences())
	b.gap()
	fmt.Fprint(d.s.Err, b.String())
	hosts := sanitize.Text(words.List(reach.Names(absent)))
	return d.agrees("A repair keeps the newest data. Do you want to replace " + hosts + " instead?")
}

func (d *hostDialog) askHosts(q *restore.Question) error {
	b := newSheet(d.s)
	printOldNodes(b, q)
	if q.OldAddress != "" {
		b.paragraph(describeOldAddress(q))
	}
	printDiagnosis(b, q)
	fmt.Fprint(d.s.Err, b.String())
	self := d.askSelf(q)
	own := withoutPort(self.Addr)
	if q.HasSurvivor {
		own = q.OwnAddress
	}
	if q.NeedsAddress {
		question := addressQuestion("this host")
		if !slices.ContainsFunc(q.Nodes, func(n recovery.OldNode) bool { return n.NodeID != self.NodeID }) {
			question = "What is the address of this server?"
		}
		own = d.askAddress(question, q.OwnAddress)
		d.set("advertise-addr", own)
	}
	if q.NeedsFence {
		d.set("as", self.Name)
		d.set("fenced", self.Name)
	}
	d.question = q
	d.ownAddress = own
	for _, n := range q.Nodes {
		if n.NodeID != self.NodeID {
			a := &hostAnswer{OldNode: n, text: defaultAnswer(q, n)}
			d.answers = append(d.answers, a)
			d.askHost(a)
		}
	}
	return d.err
}

func (d *hostDialog) askSelf(q *restore.Question) recovery.OldNode {
	for question := "Which manager does this host replace? This host gets the data of that manager."; q.IsGuess && d.err == nil; {
		name := cmp.Or(d.prompt(d.c.Context(), question, "Name ["+sanitize.Text(q.Self.Name)+"]"), q.Self.Name)
		if i := slices.IndexFunc(q.Nodes, func(n recovery.OldNode) bool { return n.Manager && n.Name == name }); i >= 0 {
			return q.Nodes[i]
		}
		question = "The table has no manager with that name."
	}
	return q.Self
}

func addressQuestion(hostname string) string {
	return "At which address will the other nodes reach " + hostname + "?"
}

func (d *hostDialog) askAddress(question, guess string) string {
	label := "IP address"
	if guess != "" {
		label += " [" + guess + "]"
	}
	for ; d.err == nil; question = "That is not an IP address." {
		if answer := cmp.Or(d.prompt(d.c.Context(), question, label), guess); net.ParseIP(answer) != nil {
			return answer
		}
	}
	return ""
}

// askKit reports whether the operator has named a kit.
func (d *hostDialog) askKit(o *recoverOptions, q *restore.Question) bool {
	question := whyKit(q) + ` Answer with its path on this host, or with "none" if you have no kit.`
	for d.err == nil {
		named := o.kit(d.s)
		answer := d.prompt(d.c.Context(), question, "Kit file")
		switch unquote(answer) {
		case "":
			continue
		case "none":
			return false
		}
		named.File = typedPath(answer, operatorsHomes())
		k, err := host.ReadKit(named)
		if err == nil && q.Cluster != "" && k.Cluster != q.Cluster {
			err = fmt.Errorf("it is for the swarm %s, and this is the swarm %s", k.Cluster, q.Cluster)
		}
		if err == nil {
			d.set("kit", named.File)
			return true
		}
		o.typedPassphrase = nil
		question = sanitize.Text(fmt.Sprintf(`That kit cannot be used: %v. Answer with another path, or with "none".`, err))
	}
	return false
}

// planAndRun repeats the plan until the hosts are ready, and runs it if the operator agrees.
func (d *hostDialog) planAndRun(o *recoverOptions) error {
	p, err := d.planUntilReady(func() (restore.Report, error) {
		for _, url := range d.otherHosts() {
			engine.OfferHostKey(d.c.Context(), url)
		}
		return printRecoverPlan(d.c, d.s, o, false)
	})
	if err != nil {
		return err
	}
	return d.offerRun(o, p)
}

func (d *hostDialog) planUntilReady(plan func() (restore.Report, error)) (*recovery.Plan, error) {
	for d.err == nil {
		r, err := plan()
		unready := d.answersFor(r.Unready)
		connected := d.toDisconnect(r.Diagnosis)
		switch {
		case len(connected) > 0:
			fmt.Fprintf(d.s.Err, "%s.\n\n", sanitize.Text(describeDisconnect(connected)))
			unready = nil
		case isForDialog(r.Move):
			d.takeMove(r.Move)
			continue
		case errors.Is(err, recovery.ErrAddressGone):
			return nil, err
		case errors.Is(err, restore.ErrHostsNotReady), errors.Is(err, recovery.ErrManagerUnreachable):
			fmt.Fprintf(d.s.Err, "%v\n\n", err)
		case errors.Is(err, recovery.ErrOtherSwarm) && len(d.otherHosts()) > 0:
			fmt.Fprintf(d.s.Err, "%v\n\n", err)
			unready = slices.DeleteFunc(slices.Clone(d.answers), func(a *hostAnswer) bool { return !d.isOtherHost(a) })
		case err != nil:
			return nil, err
		case r.Plan.Token != "": // the run would wait for these hosts, even at a mistyped address
			unready = slices.DeleteFunc(unready, func(a *hostAnswer) bool { return a.isRepeated || a.text == "same" })
			if len(unready) == 0 && d.askKeepOld(r.Plan) {
				continue
			}
			if len(unready) == 0 {
				return r.Plan, d.err
			}
			fmt.Fprintln(d.s.Err)
		case d.askFences(r.Plan):
			continue
		}
		for _, a := range unready {
			d.askHost(a)
		}
		if len(unready) == 0 {
			d.prompt(d.c.Context(), "Correct these problems on the hosts. Nothing was changed.", "Press Enter to check again, or Ctrl-C to stop")
		}
	}
	return nil, d.err
}

// toDisconnect returns the nodes with a failed disk that have got a host, but that the swarm still lists as working.
func (d *hostDialog) toDisconnect(now reach.Diagnosis) (names []string) {
	for _, a := range d.answers {
		if n := now.Node(a.NodeID); a.url != "" && n.DiskFails && n.Link == reach.LinkUp {
			names = append(names, a.Name)
		}
	}
	return names
}

// askKeepOld reports whether the operator wants the backups of the services that have other files in place of their data.
func (d *hostDialog) askKeepOld(p *recovery.Plan) bool {
	l := volumerestore.LossesOf(p, nil)
	facts := ""
	if len(l.Moved) > 0 {
		facts = "Swarm runs " + words.List(describeEach(l.Moved, describeMoved)) + " without the earlier data. "
	}
	if len(l.OtherFiles) > 0 && !p.KeepOld {
		facts += "The present files of " + words.List(l.OtherFiles) + " may be incomplete or outdated. "
	}
	if facts == "" {
		return false
	}
	fmt.Fprintln(d.s.Err)
	if !d.agrees(sanitize.Text(facts) + "Restore the backup, and keep the present data beside it?") {
		return false
	}
	d.set("keep-old", "true")
	return true
}

// askFences reports whether the operator has confirmed that the old hosts which do not answer are switched off.
func (d *hostDialog) askFences(p *recovery.Plan) bool {
	var names []string
	for _, a := range d.answers {
		if a.text == "same" && slices.Contains(p.Unfenced(), a.Name) {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 || !d.agrees("Will "+sanitize.Text(words.List(names))+" stay switched off until the run waits for dockerd there?") {
		return false
	}
	d.set("fenced", strings.Join(names, ","))
	return true
}

// agrees repeats the question after an unclear answer, because a refusal may discard all earlier answers.
func (d *hostDialog) agrees(question string) bool {
	for text := question; ; text = question + ` Type "yes" or "no" in full.` {
		switch strings.ToLower(unquote(d.prompt(d.c.Context(), text, "yes or no [no]"))) {
		case "yes":
			return true
		case "no", "n", "":
			return false
		}
	}
}

func (d *hostDialog) offerRun(o *recoverOptions, p *recovery.Plan) error {
	ctx := d.c.Context()
	fmt.Fprintln(d.s.Err)
	if !d.agrees("Run this plan now?") {
		fmt.Fprint(d.s.Out, "Nothing was changed. "+formatRunCommand(p, runFlags(d.c, d.s)))
		return d.err
	}
	run := restore.RunOptions{Token: p.Token, Wait: defaultRecoverWait}
	err := runRecoverRun(ctx, d.s, o, run, repeatFlags(d.c, newRecoverRollbackCommand(d.s)))
	if err != nil && !errors.Is(err, recovery.ErrQuorumReturned) && !errors.As(err, new(restore.CutOffError)) {
		fmt.Fprintf(d.s.Err, "\nThe command to repeat is:\n%s", terminal.Command(0, runCommand(p, runFlags(d.c, d.s))))
	}
	return err
}
