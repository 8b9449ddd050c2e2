package dockerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// Conflict is a valid option of dockerd with which a swarm node does not start.
type Conflict struct {
	// Option has the same name in daemon.json and on the command line.
	Option string
	// Value is what it is set to, and Allowed what a swarm node needs. Both are JSON.
	Value, Allowed string
	// IsFlag means that it is on the command line.
	IsFlag bool
}

func liveRestore(isFlag bool) Conflict { return Conflict{"live-restore", "true", "false", isFlag} }

// findConflicts follows IsSwarmCompatible in moby's daemon/config, which `dockerd --validate` does not call.
func findConflicts(ctx context.Context, argv []string, file daemonJSON) (all []Conflict) {
	if isFlag := isSwitchedOn(argv, "--live-restore", false); isFlag || file.LiveRestore {
		all = append(all, liveRestore(isFlag))
	}
	flag := lastOption(argv, "--firewall-backend")
	if cmp.Or(flag, file.FirewallBackend) == "nftables" && refusesNFTables(ctx, argv, file) {
		all = append(all, Conflict{"firewall-backend", `"nftables"`, `"iptables"`, flag != ""})
	}
	return all
}

// refusesNFTables reports whether a swarm node may refuse that backend, which Docker Engine 29 has introduced.
func refusesNFTables(ctx context.Context, argv []string, file daemonJSON) bool {
	const feature = "swarm-nftables"
	if argv == nil { // the command line may have one of the exceptions
		return false
	}
	if isSwitchedOn(optionValues(argv, "--feature"), feature, file.Features[feature]) {
		return false
	}
	if !isSwitchedOn(argv, "--iptables", file.IPTables == nil || *file.IPTables) { // a swarm node then adds no rules
		return false
	}
	return !acceptsNFTables(ctx, argv[0])
}

// acceptsNFTables asks the installed dockerd, which may be newer than the running one. It is false if that fails.
func acceptsNFTables(ctx context.Context, program string) bool {
	if isBinary, _ := isELF(program); !isBinary {
		return false
	}
	version, _ := sandbox.Version(ctx, program) // it is empty after an error
	firstRelease := []int{29, 10, 0}            // with moby's commit 228a24afd1
	return slices.Compare(quorum.ParseVersion(version), firstRelease) >= 0
}

// isSwitchedOn returns the value of the last NAME or NAME=BOOL among words, or else fallback.
func isSwitchedOn(words []string, name string, fallback bool) bool {
	isOn := fallback
	for _, word := range words {
		if key, value, _ := strings.Cut(word, "="); key == name {
			isOn, _ = strconv.ParseBool(cmp.Or(value, "true"))
		}
	}
	return isOn
}

// checkConflicts also takes live-restore from the running dockerd, whose files may be out of reach.
func (s Settings) checkConflicts(reportsLiveRestore bool) error {
	conflicts := s.Conflicts
	if len(conflicts) == 0 && reportsLiveRestore {
		conflicts = []Conflict{liveRestore(false)}
	}
	var all []error
	for _, c := range conflicts {
		fix := fmt.Sprintf("Set %q: %s in %s, and reload dockerd with SIGHUP if it runs", c.Option, c.Allowed, cmp.Or(s.ConfigFile, "daemon.json"))
		if c.IsFlag {
			fix = fmt.Sprintf("Remove --%s from the command line of dockerd", c.Option)
		}
		all = append(all, fmt.Errorf("%s, and a swarm node does not start with it. %s", c, fix))
	}
	return errors.Join(all...)
}

// String returns a clause, such as "live-restore is on".
func (c Conflict) String() string {
	if c.Value == "true" {
		return c.Option + " is on"
	}
	return c.Option + " is " + unquote(c.Value)
}
