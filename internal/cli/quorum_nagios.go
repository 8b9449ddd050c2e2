package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// nagiosLine returns the status, the warnings and, after the bar, the performance data:
// 'label'=value[unit];[warn];[crit];[min];[max] (Monitoring Plugins development guidelines,
// 2.6).
func nagiosLine(seen health.Result) string {
	v := seen.Verdict
	text := append([]string{v.Sentence()}, v.Warnings...)
	if i := slices.IndexFunc(text, func(s string) bool { return strings.HasPrefix(s, v.Headline()) }); i > 0 {
		text = slices.Concat(text[i:i+1], text[:i], text[i+1:])
	}
	for _, c := range seen.Quorum.Causes {
		text = append(text, c.Text)
	}
	return fmt.Sprintf("QUORUM %s - %s | %s", strings.ToUpper(v.Status.String()), replaceBars(strings.Join(text, "; ")), strings.Join(perfdata(seen), " "))
}

func nagiosFailed(err error) string { return nagiosError("UNKNOWN", err) }

func nagiosError(status string, err error) string {
	return "QUORUM " + status + " - " + replaceBars(sanitize.Text(err.Error()))
}

// replaceBars keeps the text from looking like performance data.
func replaceBars(text string) string { return strings.ReplaceAll(text, "|", "/") }

func perfdata(seen health.Result) []string {
	q := seen.Quorum
	here := seen.Local
	warnBelow := "1:"
	if q.SingleManager {
		warnBelow = ""
	}
	data := []string{
		fmt.Sprintf("may_fail=%d;%s;;0;%d", q.MayFail, warnBelow, max(q.Voters-q.Majority, 0)),
		fmt.Sprintf("reachable=%d;%d:;%d:;0;%d", q.Reachable, q.Voters, q.Majority, q.Voters),
		fmt.Sprintf("unreachable=%d;;;0;%d", q.Voters-q.Reachable-q.Unchecked, q.Voters),
		fmt.Sprintf("findings=%d;;;0", len(seen.Verdict.Warnings)),
	}
	if here.Index > 0 {
		data = append(data, fmt.Sprintf("raft_term=%dc", here.Term), fmt.Sprintf("raft_index=%dc", here.Index), fmt.Sprintf("log_size=%dB;;;0", here.LogBytes))
	}
	if here.FsyncMin > 0 {
		data = append(data, fmt.Sprintf("fsync=%.6fs;%g;%g;0", here.FsyncMin.Seconds(), quorum.FsyncWarn.Seconds(), quorum.FsyncCritical.Seconds()))
	}
	if here.DiskSize > 0 {
		data = append(data, fmt.Sprintf("disk_free=%dB;%d:;%d:;0;%d", here.DiskFree, quorum.DiskWarn, quorum.DiskCritical, here.DiskSize))
	}
	if !here.CertificateNotAfter.IsZero() {
		data = append(data, fmt.Sprintf("certificate=%ds", int64(here.CertificateNotAfter.Sub(q.At)/time.Second)))
	}
	return data
}
