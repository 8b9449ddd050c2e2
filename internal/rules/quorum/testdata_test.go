package quorum_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestScenarios runs the files in testdata. A file is comments and cases:
//
//	judge [no-leader-info]
//	HOSTNAME reachable|unreachable|unknown [leader] [NAME=VALUE...]
//	ghost HOSTNAME [ready and closed [AGE]]
//	nameless ID AGE
//	rotation [HOSTNAME...] of nodes that are down
//	failing SCHEDULE RUNS
//	shipping EVERY UNSHIPPED [unverified]
//	store URL JSON
//	data JSON [AGE]
//	raft-snapshot MIB
//	single
//	untold WORDS
//	work HOSTNAME | -
//	workers COUNT
//	movable [HOSTNAME=TASKS...]
//	rates SPAN TERMS ENTRIES
//	backup|drill AGE EVERY | never
//	----
//	the rendered verdict, then for each manager whether it may be stopped
//
// With find instead of judge the answer is the findings, each with its code,
// status and subject. Node IDs are the host names with id- before them.
// attribute defines the values of NAME.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T, input string) string {
		if strings.HasPrefix(input, "find") {
			return list(quorum.Judge(parseView(t, input)))
		}
		return draw(parseView(t, input))
	})
}

func list(d quorum.Verdict) string {
	lines := []string{d.Status.String()}
	for _, f := range d.Findings {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Code, f.Status, f.Subject))+": "+f.Text)
	}
	return strings.Join(lines, "\n")
}

func draw(v quorum.View) string {
	d := quorum.Judge(v)
	text := d.Describe()
	for _, m := range v.Voters {
		answer := "yes"
		if safe, reason := d.SafeToStop(m.ID); !safe {
			answer = "no, " + reason
		}
		text += fmt.Sprintf("stop %s? %s\n", m.Hostname, answer)
	}
	return strings.TrimRight(text, "\n")
}

// now is the time of all views.
func now() time.Time { return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) }

func parseView(t *testing.T, input string) quorum.View {
	v := quorum.View{LeaderKnown: true, At: now()}
	for _, line := range strings.Split(input, "\n") {
		f := strings.Fields(line)
		switch f[0] {
		case "judge", "find":
			v.LeaderKnown = len(f) == 1
		case "ghost":
			g := quorum.StaleNode{Name: f[1], Ready: len(f) > 2, Closed: len(f) > 2}
			if len(f) > 4 {
				g.Changed = now().Add(-span(t, f[4]))
			}
			v.StaleNodes = append(v.StaleNodes, g)
		case "nameless":
			v.StaleNodes = append(v.StaleNodes, quorum.StaleNode{ID: f[1], Changed: now().Add(-span(t, f[2]))})
		case "rotation":
			v.Rotating, v.Down = true, f[1:]
		case "failing":
			v.Failing = append(v.Failing, quorum.Failing{Name: f[1], Runs: int(number(t, f[2])), Error: "store: no room", Runbook: "backup-failing"})
		case "shipping": // of the manager in the line before
			s := &quorum.Shipping{Store: "s3://b", Every: span(t, f[1]), Unshipped: span(t, f[2]), Error: "no room", Unverified: len(f) > 3}
			v.Voters[len(v.Voters)-1].Facts = &quorum.Facts{Shipping: s}
		case "store":
			s := quorum.Store{URL: f[1]}
			require.NoError(t, json.Unmarshal([]byte(f[2]), &s))
			v.Stores = append(v.Stores, s)
		case "outside": // a worker, as the first manager sees it
			v.Self = v.Voters[0].ID
			v.Outside = append(v.Outside, quorum.GossipNode{ID: "id-" + f[1], Hostname: f[1], Since: now().Add(-span(t, f[2]))})
		case "raft-snapshot":
			v.JoinFault = quorum.JoinFault(v.Voters, number(t, f[1])<<20)
		case "single":
			v.SingleManager = true
		case "untold":
			v.APIFailure = strings.Join(f[1:], " ")
		case "work":
			v.Work = &quorum.Work{Text: "rolling backup by m1 since 02:10 UTC", Node: "id-" + f[1]}
		case "workers":
			v.Workers = int(number(t, f[1]))
		case "movable":
			v.Movable = map[string]int{}
			for _, word := range f[1:] {
				name, tasks, _ := strings.Cut(word, "=")
				v.Movable["id-"+name] = int(number(t, tasks))
			}
		case "rates":
			v.Rates = quorum.Rates{Span: span(t, f[1]), Terms: 100, LeaderChanges: uint64(number(t, f[2])), Entries: uint64(number(t, f[3]))}
		case "backup":
			v.Backup = parseAge(t, f)
		case "drill":
			v.Drill = parseAge(t, f)
		default:
			v.Voters = append(v.Voters, parseVoter(t, f, len(v.Voters)+1))
		}
	}
	return v
}

func parseAge(t *testing.T, f []string) quorum.Age {
	if f[1] == "never" {
		return quorum.Age{Never: true}
	}
	return quorum.Age{At: now().Add(-span(t, f[1])), Every: span(t, f[2])}
}

func parseVoter(t *testing.T, f []string, n int) quorum.Voter {
	v := quorum.Voter{ID: "id-" + f[0], Hostname: f[0], Addr: fmt.Sprintf("10.0.0.%d:2377", n), Reach: quorum.ParseReach(f[1])}
	if v.Reach.String() != f[1] {
		t.Fatalf("bad line %v", f)
	}
	for _, word := range f[2:] {
		name, value, _ := strings.Cut(word, "=")
		attribute(t, &v, name, value)
	}
	return v
}

func attribute(t *testing.T, v *quorum.Voter, name, value string) {
	switch name {
	case "leader":
		v.Leader = true
	case "zone":
		v.Zone = value
	case "drained":
		v.Availability = "drain"
	case "tasks":
		v.Tasks = int(number(t, value))
	case "engine":
		v.Engine = value
	case "down":
		v.State = "down"
	case "changed": // how long ago
		v.Changed = now().Add(-span(t, value))
	case "successor":
		v.Successor = value
	case "stranger":
		v.UnexpectedNode = value
	case "agent-error":
		v.AgentError = value
	case "not-set-up":
		v.NotSetUp = true
	case "port-cert":
		v.NotBefore, v.NotAfter = parseValidity(t, value)
	default:
		if v.Facts == nil {
			v.Facts = &quorum.Facts{Sees: map[string]quorum.Reach{}, Closed: map[string][]string{}}
		}
		fact(t, v.Facts, name, value)
	}
}

func fact(t *testing.T, f *quorum.Facts, name, value string) {
	switch name {
	case "replaced":
		f.ReplacedCluster = value
	case "locked":
		f.Locked = true
	case "held": // TOKEN@HOSTNAME
		token, from, _ := strings.Cut(value, "@")
		f.Held = &quorum.Hold{Token: token, From: "id-" + from, Since: now().Add(-20 * time.Minute)}
	case "key":
		f.Key = quorum.KeyState(value)
	case "escrow":
		f.Escrow = quorum.EscrowState(value)
	case "kit": // JSON
		require.NoError(t, json.Unmarshal([]byte(value), &f.Kit))
	case "source": // JSON
		require.NoError(t, json.Unmarshal([]byte(value), &f.KeySource))
	case "autolock":
		f.Autolock = true
	case "copied":
		f.KeyCopied = true
	case "undelivered":
		f.Undelivered = append(f.Undelivered, value)
	case "disabled":
		f.UnitDisabled = true
	case "version":
		f.Version = value
	case "page-error":
		f.PageError = value
	case "failing":
		f.Failing = append(f.Failing, quorum.Failing{Name: value, Runs: 2, Error: "the bucket is full"})
	case "index":
		f.Index = uint64(number(t, value))
	case "disk":
		f.DiskFree, f.DiskSize = number(t, value), 1<<40
	case "slow-for":
		f.FsyncSlowFor = span(t, value)
	case "fsync": // SHORTEST..LONGEST
		fastest, worst, _ := strings.Cut(value, "..")
		f.FsyncMin, f.FsyncMax = span(t, fastest), span(t, worst)
	case "cert":
		f.CertificateNotBefore, f.CertificateNotAfter = parseValidity(t, value)
	case "root":
		f.RootNotAfter = now().Add(span(t, value))
	case "conflict":
		f.Conflict = &quorum.Conflict{Store: "s3://b", Timeline: "k3x7q2ma", Hostname: "spare", Until: now(), Displaces: value == "displaces", Own: "initial", OwnHostname: "m1"}
	case "moved":
		f.Moved = true
	case "key-error":
		f.KeyError = value
	case "saw": // how long ago it probed the others
		f.SeenAt = now().Add(-span(t, value))
	case "up":
		f.UpSince = now().Add(-span(t, value))
	case "dynamic":
		f.DynamicAddr = true
	case "skew":
		f.Skew = span(t, value)
	case "sees", "not": // HOSTNAME
		f.Sees["id-"+value] = map[string]quorum.Reach{"sees": quorum.Reachable, "not": quorum.Unreachable}[name]
	case "closed": // HOSTNAME:PORT
		host, port, _ := strings.Cut(value, ":")
		f.Closed["id-"+host] = append(f.Closed["id-"+host], port)
	default:
		t.Fatalf("bad attribute %s", name)
	}
}

// parseValidity parses BEGIN..END, relative to now. BEGIN may be missing.
func parseValidity(t *testing.T, s string) (notBefore, notAfter time.Time) {
	from, to, _ := strings.Cut(s, "..")
	if from != "" {
		notBefore = now().Add(span(t, from))
	}
	return notBefore, now().Add(span(t, to))
}

// span parses a duration, and also accepts days.
func span(t *testing.T, s string) time.Duration {
	t.Helper()
	if days, ok := strings.CutSuffix(s, "d"); ok {
		return time.Duration(number(t, days)) * 24 * time.Hour
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func number(t *testing.T, s string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
