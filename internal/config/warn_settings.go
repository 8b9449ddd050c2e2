package config

import (
	"cmp"
	"fmt"
	"iter"
	"net"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// reviewSettings checks the meaning of the values, individually and in combination.
func (r *reviewer) reviewSettings() {
	r.reviewManager()
	r.reviewStores()
	r.reviewShipping()
	r.reviewAgent()
	r.reviewLabels()
	r.reviewNotify()
	r.reviewVolumes()
	for i, s := range r.Schedules {
		at := fmt.Sprintf("schedules[%d].", i)
		r.reviewTimes(at, s)
		r.reviewRun(at+"run", s.Run)
	}
	for path, argv := range r.Commands() {
		r.warnIf(needsShell(argv), path, `The command runs without a shell, so |, &&, >, ~ and $ have no special meaning. Write [sh, -c, "COMMAND LINE"].`)
	}
}

// Commands yields the fields that name a program, with their values.
func (c *Config) Commands() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		paths := []string{"unlock_key_command", "engine.stop", "engine.start", "notify.urls_command"}
		for i, argv := range [][]string{c.UnlockKeyCommand, c.Engine.Stop, c.Engine.Start, c.Notify.URLsCommand} {
			if len(argv) > 0 && !yield(paths[i], argv) {
				return
			}
		}
	}
}

var shellWord = regexp.MustCompile(`^(\|\|?|&&|;|2?>.*|<|~/.*|\$\{?[A-Za-z_]\w*\}?(/.*)?)$`)

func needsShell(argv []string) bool {
	hasShell := slices.Contains(argv, "-c") || filepath.Base(argv[0]) == "ssh"
	return !hasShell && slices.ContainsFunc(argv, shellWord.MatchString)
}

func (r *reviewer) reviewManager() {
	scheme, rest, hasScheme := strings.Cut(r.Host, "://")
	r.warnIf(r.Host != "" && !hasScheme, "host", "The value has no scheme. Write unix:///PATH for a socket, tcp://HOST:PORT or ssh://HOST.")
	r.warnIf(hasScheme && !slices.Contains([]string{"unix", "tcp", "ssh"}, scheme), "host", "swarmdr cannot connect with this scheme. Write unix:///PATH, tcp://HOST:PORT or ssh://HOST.")
	r.warnIf(scheme == "unix" && rest != "" && rest[0] != '/', "host", "The socket's path is relative. Write unix:///PATH, with three slashes.")
	r.warnIf(r.inSwarmDir(r.StateDir), "state_dir", inSwarmDir)
	r.warnIf(r.FollowUnlockKey && !filepath.IsAbs(r.UnlockKeyFile), "follow_unlock_key", "It has no effect unless unlock_key_file is an absolute path. Set such a path, or remove this field.")
	r.warnIf(r.UnlockAtStart && IsInMemory(r.UnlockKeyFile), "unlock_at_start", "The unlock key is only in memory, so a reboot loses it. To keep it on the disk, run `swarmdr setup`.")
	r.warnIf(r.UnlockAtStart && r.UnlockKeyFile == "" && len(r.UnlockKeyCommand) == 0, "unlock_at_start", "The agent has no unlock key. Set unlock_key_file or unlock_key_command, or remove this field.")
	r.warnIf(r.TrustManagers && len(r.TrustedSigners) == 0, "trust_managers", "It has no effect without trusted_signers, and signatures are not checked. Run `swarmdr setup`, which adds this manager's signer.")
	r.warnIf(r.SingleManager && r.Autopilot.Enabled(), "single_manager", "It contradicts autopilot.managers. Remove one of them.")
	r.warnIf(len(r.Kit.Stores) > 0 && r.Kit.Anchor == "", "kit.stores", "It has no effect without kit.anchor. Run `swarmdr kit create`, or remove this field.")
	r.warnIf(len(r.Engine.Stop) == 0, "engine.stop_timeout", "It has no effect without engine.stop. Set TimeoutStopSec= in dockerd's systemd unit instead.")
	r.warnIf(r.Engine.StopTimeout == 0, "engine.stop_timeout", "0 means the default of 2 minutes, not no timeout. Write a duration of up to 10m.")
	r.warnIf(len(r.Engine.Stop) > 0 && slices.Equal(r.Engine.Stop, r.Engine.Start), "engine.start", "It is the same command as engine.stop. Write the command that starts dockerd.")
	r.reviewRepeats("recipients", r.Recipients)
}

const inSwarmDir = "The directory is inside swarm_dir, which a recovery replaces. Choose a directory outside it."

func (r *reviewer) inSwarmDir(dir string) bool {
	return r.SwarmDir != "" && strings.HasPrefix(filepath.Clean(dir)+"/", filepath.Clean(r.SwarmDir)+"/")
}

func (r *reviewer) reviewRepeats(list string, values []string) {
	first := map[string]int{}
	for i, value := range values {
		if at, seen := first[value]; seen {
			r.warnIf(true, fmt.Sprintf("%s[%d]", list, i), fmt.Sprintf("It repeats %s[%d]. Remove it, or correct it.", list, at))
		} else {
			first[value] = i
		}
	}
}

func (r *reviewer) reviewStores() {
	var places []string
	for i, s := range r.Stores {
		at := fmt.Sprintf("stores[%d]", i)
		urlAt := at
		if r.has(at + ".url") {
			urlAt += ".url"
		}
		scheme, _, _ := strings.Cut(s.URL, ":")
		r.warnIf(scheme != strings.ToLower(scheme), urlAt, "Some commands do not recognize a scheme in upper case. Write it in lower case.")
		if s.IsBucket() {
			r.reviewBucket(at+".", s)
			places = append(places, s.Endpoint+" "+strings.TrimRight(s.URL, "/"))
		} else {
			r.reviewDirectory(at+".", urlAt, s)
			places = append(places, s.directory())
		}
	}
	r.reviewRepeats("stores", places)
	r.warnIf(r.Spool.Max == 0, "spool.dir", "It has no effect, because spool.max is 0. Remove one of them.")
	r.warnIf(r.inSwarmDir(r.Spool.Dir), "spool.dir", inSwarmDir)
	r.warnIf(slices.Contains(places, filepath.Clean(r.Spool.Dir)), "spool.dir", "The directory is also a store, and the spool removes what it has delivered. Give the spool its own directory.")
}

// directory returns the path that a file: URL names.
func (s Store) directory() string {
	u, err := url.Parse(s.URL)
	if err != nil {
		return s.URL
	}
	return filepath.Clean(u.Path)
}

func (r *reviewer) reviewDirectory(at, urlAt string, s Store) {
	dir := s.directory()
	if i := strings.IndexAny(s.URL, "#?"); i >= 0 {
		r.warnIf(true, urlAt, fmt.Sprintf("The path ends at the %c, so the backups go to %s. Write %%%[1]X for a %[1]c in a name.", s.URL[i], dir))
	}
	r.warnIf(strings.HasPrefix(dir, "/~"), urlAt, pathWarning("~"))
	r.warnIf(r.inSwarmDir(dir), urlAt, inSwarmDir)
	for f, value := range reflect.ValueOf(s).Fields() {
		key := f.Tag.Get("yaml")
		text := "It applies only to buckets, and this store is a directory. Remove it."
		if strings.HasPrefix(key, "lock_") {
			text = "A directory has no object lock, so nothing is locked. Use a bucket, or remove this field."
		}
		r.warnIf(key != "url" && !value.IsZero(), at+key, text)
	}
}

func (r *reviewer) reviewBucket(at string, s Store) {
	r.warnIf(s.LockMode != "" && !r.has(at+"lock_for"), at+"lock_mode", "Without lock_for, new backups are not locked. Add a duration such as lock_for: 30d, or lock_for: 0 if that is intended.")
	r.warnIf(s.StorageClass != strings.ToUpper(s.StorageClass), at+"storage_class", "The server gets the class as it is written, and S3's classes are in upper case. Write it in upper case.")
	if r.has("volumes") || slices.ContainsFunc(r.Schedules, func(s Schedule) bool { return len(s.Run) > 1 && s.Run[0] == "volume" }) {
		r.warnIf(s.LockFor > 0, at+"lock_for", "It locks the records of volume backups, but not their data, which restic writes. Turn on versioning, which keeps that data after a deletion.")
		r.warnIf(s.SSE != "", at+"sse", "It does not apply to the data of volume backups, which restic encrypts and writes. Turn on the bucket's default encryption for that data.")
	}
}

func (r *reviewer) reviewShipping() {
	r.warnIf(!r.has("shipping.every"), "shipping.keep", "Shipping is off, because shipping.every is not set. Add every: 1s, or every: 0 to leave it off.")
	r.warnIf(r.Shipping.Keep == 0, "shipping.keep", "0 means the default of 30 days. Write how long to keep the log, such as 30d.")
	keepFlags := slices.ContainsFunc(r.Schedules, func(s Schedule) bool { return hasFlag(s.Run, "--keep-") })
	r.warnIf(r.Retention == Retention{} && !keepFlags, "shipping.keep", "Nothing expires without a retention policy, so the shipped log grows without limit. Add one, such as retention: {daily: 30}.")
}

func hasFlag(args []string, prefixes ...string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(arg, prefix) })
	})
}

func (r *reviewer) reviewAgent() {
	a := r.Agent
	listenHost, listenPort, _ := net.SplitHostPort(a.Listen)
	httpHost, httpPort, _ := net.SplitHostPort(a.HTTP)
	const swarmPort = "Docker's swarm mode uses this port. Choose another one."
	r.warnIf(listenPort == "2377" || listenPort == "7946", "agent.listen", swarmPort)
	r.warnIf(httpPort == "2377" || httpPort == "7946", "agent.http", swarmPort)
	r.warnIf(isLoopback(a.Listen), "agent.listen", `The agents of other managers cannot reach a loopback address. Write ":PORT", or "" to turn the listener off.`)
	overlaps := listenHost == "" || listenHost == httpHost || net.ParseIP(listenHost).IsUnspecified()
	r.warnIf(a.HTTP != "" && httpPort == listenPort && overlaps, "agent.http", "agent.listen uses the same port. Choose another one, such as 23780.")
	r.warnIf(a.ShareSettings && a.Listen == "", "agent.share_settings", "It has no effect, because agent.listen is off. Remove one of them.")
	r.warnIf(r.Metrics.Textfile != "" && !strings.HasSuffix(r.Metrics.Textfile, ".prom"), "metrics.textfile", "node_exporter reads only files whose names end in .prom. Write a name such as swarmdr.prom.")
}

func (r *reviewer) reviewLabels() {
	const prefixed = "The prefix belongs to placement constraints, and is not part of a node label. Write the label without it."
	r.warnIf(hasFlag([]string{r.ZoneLabel}, "node.labels.", "engine.labels."), "zone_label", prefixed)
	r.warnIf(strings.Contains(r.ZoneLabel, "="), "zone_label", "It is the key of a node label, without a value. Write the part before the =.")
	r.warnIf(hasFlag([]string{r.Autopilot.Spares}, "node.labels.", "engine.labels."), "autopilot.spares", prefixed)
	r.warnIf(strings.Contains(r.Autopilot.Spares, "!="), "autopilot.spares", "The ! is read as part of the label's key. Write KEY=VALUE, such as role=spare.")
}

func (r *reviewer) reviewNotify() {
	n := r.Notify
	hasURLs := n.URLsFile != "" || len(n.URLs)+len(n.URLsCommand) > 0
	r.warnIf(!hasURLs && !slices.Equal(n.Events(), Default().Notify.On), "notify.on", "No notifications are sent, because no URL is set. Add notify.urls, notify.urls_file or notify.urls_command.")
	r.reviewRepeats("notify.urls", n.URLs)
}

func (r *reviewer) reviewVolumes() {
	for i, dir := range r.Volumes.BindPaths {
		r.warnIf(filepath.Clean(dir) == "/", fmt.Sprintf("volumes.bind_paths[%d]", i), "It allows backups of every file of this host, including its keys. Name only the directories with the data of services.")
	}
	r.reviewRepeats("volumes.bind_paths", r.Volumes.BindPaths)
	for i, s := range r.Schedules {
		at := fmt.Sprintf("schedules[%d].", i)
		backsUp := slices.Index(s.Run, "volume") == 0
		r.warnIf(backsUp && !s.Once && !r.SingleManager && !r.has(at+"once"), at+"run", "Every manager with this schedule backs up the volumes of all nodes. Add once: true, or once: false if only this manager has it.")
		r.warnIf(backsUp && len(r.Recipients) > 0 && cmp.Or(r.Volumes.Retention, r.Retention) == Retention{}, at+"run", "No backup of a volume expires without a retention policy. Add one, such as volumes: {retention: {daily: 30}}.")
	}
}

func (r *reviewer) reviewTimes(at string, s Schedule) {
	if f := r.written[at+"timeout"]; f.node != nil {
		var timeout Duration
		r.warnIf(f.node.Decode(&timeout) == nil && timeout == 0, f.path, "0 means the default of 6 hours, not no timeout. Write how long a run may take.")
	}
	r.warnIf(s.CatchUp > 0 && s.CatchUp < Duration(time.Minute), at+"catch_up", "It has no effect, because a run may always begin a minute late. Write a longer duration, or remove this field.")
	r.warnIf(strings.HasPrefix(s.Cron, "@every") && s.Zone != "" && s.Zone != "UTC", at+"zone", "A time zone has no effect on @every. Write a cron line of five fields, or remove this field.")
	cron := strings.Fields(s.Cron)
	if len(cron) != 5 {
		return
	}
	stopsDockerd := slices.Index(s.Run, "backup") == 0 && !slices.Contains(s.Run, "hot") && !slices.Contains(s.Run, "--mode=hot")
	isFrequent := cronStep(cron[0]) > 0 && cronStep(cron[0]) < 60
	r.warnIf(stopsDockerd && isFrequent, at+"run", "This backup is cold, so it restarts every container on a manager several times an hour. Add --mode, hot.")
	isAny := func(f string) bool { return f == "*" || f == "?" || f == "*/1" }
	r.warnIf(cron[0] == "*" && !isAny(cron[1]), at+"cron", "It runs every minute of those hours. Write 0 as the first field for one run, or 0-59 for sixty.")
	r.warnIf(cronStep(cron[0]) > 60 || cronStep(cron[1]) > 24, at+"cron", `A step starts again every hour or day, so it cannot be longer than that. Write an interval such as "@every 90m".`)
	r.warnIf(!isAny(cron[2]) && !isAny(cron[4]), at+"cron", "It runs when either the day of the month or the day of the week matches. Write * for one of them, and use two schedules if you need both.")
}

func cronStep(field string) int {
	_, step, _ := strings.Cut(field, "/")
	n, _ := strconv.Atoi(step) // 0 without a step
	return n
}

// reviewRun checks what a command needs from the rest of the file. A file without recipients is
// incomplete, as is the output of `config reference --schedules`, and is not checked for that.
func (r *reviewer) reviewRun(at string, run []string) {
	if len(run) == 0 {
		return
	}
	complete := len(r.Recipients) > 0
	expires := len(run) > 1 && run[0] == "snapshot" && run[1] == "expire"
	r.warnIf(needsShell(run), at, "The command runs without a shell, so ~ and $ are not expanded. Write the value itself.")
	r.warnIf(expires && !hasFlag(run, "--delete"), at, "Without --delete, `snapshot expire` removes nothing. Add --delete, or --delete=false if that is intended.")
	r.warnIf(expires && complete && r.Retention == Retention{} && !hasFlag(run, "--keep-"), at, "Nothing expires without a retention policy. Add one, such as retention: {daily: 30}.")
	r.warnIf(run[0] == "drill" && complete && r.Drill.IdentityFile == "" && !hasFlag(run, "--identity", "-i", "--kit"), at, "A drill needs an identity to decrypt the snapshot. Set drill.identity_file.")
}
