package drill

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// JSON returns the report as indented JSON with a final newline.
func (r *Report) JSON() ([]byte, error) {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode report: %w", err)
	}
	return append(text, '\n'), nil
}

// The text report begins with one of these.
const (
	verified = "VERIFIED: "
	failed   = "FAILED: "
	// legacyVerified is the prefix that older versions wrote instead of verified. Their reports stay
	// valid.
	legacyVerified = "PROVEN: "
)

// Text returns the complete report as text.
func (r *Report) Text() []byte {
	var b strings.Builder
	r.verdict(&b)
	r.inputs(&b)
	r.source(&b)
	if r.Engine != "" {
		fmt.Fprintf(&b, "engine    %s; the manager ran %s; method %s\n", sanitize.Text(r.Engine), sanitize.Text(r.SnapshotEngine), r.Method)
	}
	r.phases(&b)
	r.objects(&b)
	r.services(&b)
	for _, v := range r.AtRisk {
		fmt.Fprintf(&b, "at risk   %s\n", sanitize.Text(v.String()))
	}
	if c := r.Closed; c != nil {
		fmt.Fprintf(&b, "sandbox   links %s; routes out: %d; containers: %d\n", strings.Join(c.Links, ", "), len(c.Routes), c.Containers)
	}
	r.footer(&b)
	return []byte(b.String())
}

func (r *Report) verdict(b *strings.Builder) {
	if r.OK {
		fmt.Fprintf(b, verified+"%s can be recovered%s. The recovery took %s.", r.Snapshot, r.condition(), units.Seconds(r.Recovery()))
		if len(r.NotCovered) > 0 {
			fmt.Fprintf(b, " Not covered: %s.", sanitize.Text(strings.Join(r.NotCovered, "; ")))
		}
		b.WriteString("\n")
	} else {
		fmt.Fprintf(b, failed+"%s\n", sanitize.Text(r.Error))
	}
}

func (r *Report) footer(b *strings.Builder) {
	fmt.Fprintf(b, "drilled   on %s at %s, in %s, by %s\n", sanitize.Text(r.Host), units.Timestamp(r.Begun), units.Seconds(r.Took()), r.Tool)
}

func (r *Report) condition() string {
	switch {
	case r.Caution != "":
		return " if the unlock key of " + sanitize.Text(r.Host) + " survives"
	case r.Kind == WithKit:
		return " with the kit"
	}
	return ""
}

func (r *Report) inputs(b *strings.Builder) {
	if r.Caution != "" {
		fmt.Fprintf(b, "caution   %s\n", sanitize.Text(r.Caution))
	}
	if r.Kind != "" {
		fmt.Fprintf(b, "used      the %s\n", sanitize.Text(strings.Join(append([]string{r.Kind}, r.ReliedOn...), "; ")))
	}
}

func (r *Report) source(b *strings.Builder) {
	if r.Store != "" {
		fmt.Fprintf(b, "store     %s\n", sanitize.Text(r.Store))
	}
	if r.Snapshot == "" {
		return
	}
	fmt.Fprintf(b, "snapshot  %s, from %s, index %d; %s\n", r.Snapshot, sanitize.Text(r.Hostname), r.Contents.Index, r.describeSignature())
	if r.Timeline != "" {
		fmt.Fprintf(b, "timeline  %s\n", sanitize.Text(r.Timeline))
	}
	if r.Replayed != nil {
		fmt.Fprintf(b, "replayed  %s\n", r.Replayed)
	}
}

func (r *Report) describeSignature() string {
	if r.SignedBy == "" {
		return "signature not checked"
	}
	return "signed by " + sanitize.Text(r.SignedBy)
}

func (r *Report) phases(b *strings.Builder) {
	for _, p := range r.Phases {
		mark := ""
		if p.Drill {
			mark = " (only in a drill)"
		}
		if p.Error != "" {
			mark = " FAILED: " + sanitize.Text(p.Error)
		}
		fmt.Fprintf(b, "%11s  %-8s %s%s\n", units.Milliseconds(time.Duration(p.MS)*time.Millisecond), p.Name, sanitize.Text(p.Text), mark)
	}
}

func (r *Report) objects(b *strings.Builder) {
	for _, kind := range raftlog.Kinds() {
		c, ok := r.Compared[string(kind)]
		if !ok {
			continue
		}
		updated := ""
		if c.Newer > 0 {
			updated = fmt.Sprintf(", %d since updated by the swarm", c.Newer)
		}
		fmt.Fprintf(b, "objects   %d of %s restored%s\n", c.Same+c.Newer, words.Count(c.Snapshot, string(kind), string(kind)+"s"), updated)
		for _, l := range c.Lost {
			fmt.Fprintf(b, "          %s\n", sanitize.Text(l))
		}
	}
}

// maxDataLines limits the services with local data that the text lists.
const maxDataLines = 20

func (r *Report) services(b *strings.Builder) {
	if r.Services == nil {
		return
	}
	fmt.Fprintf(b, "services  in the snapshot: %s\n", sanitize.Text(r.Services.String()))
	for _, s := range r.Started {
		fmt.Fprintf(b, "service   %s\n", sanitize.Text(s.String()))
		for _, caution := range s.Cautions {
			fmt.Fprintf(b, "          %s\n", sanitize.Text(caution))
		}
	}
	for _, v := range r.Volumes {
		text := fmt.Sprintf("%s on %s: restored and verified %s from %s (%s)", workload.ParseSubject(v.Service).Describe(), v.Hostname, units.Size(v.Bytes), units.Time(v.Started), cmp.Or(v.MethodName, string(v.Method)))
		if v.Error != "" {
			text = fmt.Sprintf("%s on %s: FAILED: %s", workload.ParseSubject(v.Service).Describe(), cmp.Or(v.Hostname, "no node"), v.Error)
		}
		fmt.Fprintf(b, "volumes   %s\n", sanitize.Text(text))
		for _, caution := range v.Cautions {
			fmt.Fprintf(b, "          %s\n", sanitize.Text(caution))
		}
	}
	if len(r.Volumes)+len(r.Started) == 0 && len(r.BackedUp) > 0 {
		fmt.Fprintf(b, "volumes   The data of %s was not restored. Add --volumes or --services to test it.\n", sanitize.Text(words.List(r.BackedUp)))
	}
	data := r.dataWithoutBackup()
	if len(data) > 0 {
		b.WriteString("data      A recovery does not restore the following data. To back it up, run `swarmdr setup --volumes all`.\n")
	}
	for _, d := range data[:min(len(data), maxDataLines)] {
		fmt.Fprintf(b, "          %s\n", sanitize.Text(d.String()))
	}
	if more := len(data) - maxDataLines; more > 0 {
		fmt.Fprintf(b, "          and %d more, listed in the JSON report\n", more)
	}
}

func (r *Report) dataWithoutBackup() []workload.ServiceData {
	if r.Services == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Services.LocalData), func(d workload.ServiceData) bool {
		return slices.Contains(r.BackedUp, d.Service) || slices.ContainsFunc(r.Volumes, func(v volumerestore.Verified) bool { return v.Service == d.Service })
	})
}

// String returns the result in one line.
func (s ServiceResult) String() string {
	text := map[string]string{health.Passed: "passed", health.Failed: "FAILED", health.NotTested: "not tested"}[s.Result]
	if s.MS > 0 {
		text += " after " + units.Seconds(time.Duration(s.MS)*time.Millisecond)
	}
	if s.Backup != "" {
		text += fmt.Sprintf(", with its data from %s on %s (%s old)", units.Time(s.DataAt), s.Hostname, units.DescribeAge(time.Duration(s.DataAgeMS)*time.Millisecond))
	}
	if s.Result == health.Passed && !s.Checked {
		text += ", without a check command"
	}
	return strings.TrimSuffix(s.Service+": "+text+": "+s.Reason, ": ")
}

// The JUnit format of CI servers. Times are in seconds.
type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Time     string      `xml:"time,attr"`
	At       string      `xml:"timestamp,attr"`
	Host     string      `xml:"hostname,attr"`
	Props    []junitProp `xml:"properties>property"`
	Cases    []junitCase `xml:"testcase"`
}

type junitProp struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

type junitCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Time    string        `xml:"time,attr"`
	Failure *junitFailure `xml:"failure"`
	Skipped *junitFailure `xml:"skipped"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
}

const suiteName = "swarmdr drill"

// JUnit returns the report as XML, with a test case for each phase, each
// kind of object and each service.
func (r *Report) JUnit() ([]byte, error) {
	s := junitSuite{
		Name: suiteName, Time: seconds(r.Took()), At: r.Begun.Format("2006-01-02T15:04:05"), Host: sanitize.Text(r.Host),
		Props: []junitProp{
			{"store", sanitize.Text(r.Store)}, {"snapshot", string(r.Snapshot)}, {"sealed_sha256", r.SHA256}, {"engine", sanitize.Text(r.Engine)},
			{"recovery_seconds", seconds(r.Recovery())}, {"tool", r.Tool},
		},
	}
	for _, p := range []junitProp{{"kind", r.Kind}, {"relied_on", strings.Join(r.ReliedOn, "; ")}, {"caution", r.Caution}, {"not_covered", strings.Join(r.NotCovered, "; ")}} {
		if p.Value != "" {
			s.Props = append(s.Props, junitProp{p.Name, sanitize.Text(p.Value)})
		}
	}
	for _, p := range r.Phases {
		s.add("phase", p.Name, time.Duration(p.MS)*time.Millisecond, p.Error)
	}
	for _, kind := range raftlog.Kinds() {
		if c, ok := r.Compared[string(kind)]; ok {
			s.add("objects", string(kind), 0, strings.Join(c.Lost, "; "))
		}
	}
	for _, one := range r.Started {
		if one.Result != health.NotTested {
			s.add("service", sanitize.Text(one.Service), time.Duration(one.MS)*time.Millisecond, one.Reason)
			continue
		}
		s.add("service", sanitize.Text(one.Service), 0, "")
		s.Cases[len(s.Cases)-1].Skipped = &junitFailure{Message: sanitize.Text(one.Reason)}
	}
	if !r.OK && s.Failures == 0 {
		s.add("drill", "drill", 0, r.Error)
	}
	text, err := xml.MarshalIndent(s, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode report: %w", err)
	}
	return slices.Concat([]byte(xml.Header), text, []byte("\n")), nil
}

func (s *junitSuite) add(class, name string, took time.Duration, failure string) {
	c := junitCase{Class: "drill." + class, Name: name, Time: seconds(took)}
	if failure != "" {
		c.Failure = &junitFailure{Message: sanitize.Text(failure)}
		s.Failures++
	}
	s.Tests++
	s.Cases = append(s.Cases, c)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }
