package cli

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// A journal stores the flags of its run, each as --NAME=VALUE, or as --NAME for a switch. A flag that is in none of
// these lists has shaped the plan, so a resumed run refuses another value for it.
var (
	// nodeFlags have one value for each node. Package recover takes or refuses their changes.
	nodeFlags = []string{"manager", "worker", "manager-addr"}
	// neededFlags may change, and stay in the journal if a run omits them.
	neededFlags = strings.Fields("advertise-addr config host kit kit-passphrase-file identity identity-passphrase-file " +
		"unlock-key-file unlock-key-command store tlscacert tlscert tlskey")
	// perRunFlags apply to the run that has them.
	perRunFlags = strings.Fields("endpoint region profile credentials-file any-signer no-setup share-credentials skip-checks")
)

// keyCommandArg has no value, because the command may contain the key.
const keyCommandArg = "--unlock-key-command"

func splitArg(arg string) (name, value string, hasValue bool) {
	return strings.Cut(strings.TrimPrefix(arg, "--"), "=")
}

// subjectOf returns the same text for arguments that replace each other.
func subjectOf(arg string) string {
	name, value, _ := splitArg(arg)
	switch {
	case slices.Contains(nodeFlags, name):
		node, _, _ := strings.Cut(value, "=")
		return name + " " + node
	case arg == keyCommandArg:
		return "unlock-key-file"
	}
	return name
}

func isReplaced(arg string, given []string) bool {
	return slices.ContainsFunc(given, func(other string) bool { return subjectOf(other) == subjectOf(arg) })
}

func shapesPlan(arg string) bool {
	name, _, _ := splitArg(arg)
	return !slices.Contains(slices.Concat(nodeFlags, neededFlags, perRunFlags), name)
}

// givenArgs returns the flags that describe the recovery, in a form that works in any directory.
func (o *recoverOptions) givenArgs() (args []string) {
	o.command.Flags().VisitAll(func(f *pflag.Flag) {
		isGlobal := o.command.Root().PersistentFlags().Lookup(f.Name) != nil
		if f.Changed && !isGlobal && !slices.Contains([]string{"output", "confirm", "wait"}, f.Name) {
			args = append(args, argsOf(f)...)
		}
	})
	return args
}

func valuesOf(f *pflag.Flag) []string {
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return []string{f.Value.String()}
}

func argOf(f *pflag.Flag, value string) string {
	flag := "--" + f.Name
	isSwitchedOn := f.Value.Type() == "bool" && value == "true"
	if flag == keyCommandArg || isSwitchedOn {
		return flag
	}
	return flag + "=" + value
}

func argsOf(f *pflag.Flag) (args []string) {
	kind, _ := pflag.UnquoteUsage(f)
	for _, value := range valuesOf(f) {
		isPath := (kind == "FILE" || kind == "DIRECTORY") && value != "" && value != "-" && !strings.ContainsAny(value, ":=")
		if dir, err := os.Getwd(); err == nil && isPath && !filepath.IsAbs(value) {
			value = filepath.Join(dir, value)
		}
		if u, err := url.Parse(value); err == nil && u.User != nil {
			value = u.Redacted()
		}
		args = append(args, argOf(f, value))
	}
	return args
}

// journalArgs is recovery.RunOptions.Args.
func (o *recoverOptions) journalArgs(resumed *recovery.Journal) ([]string, error) {
	if resumed == nil {
		return o.givenArgs(), nil
	}
	return mergeArgs(resumed.Args, o.givenArgs())
}

// mergeArgs returns the arguments to store when a recovery is resumed with the given ones.
func mergeArgs(stored, given []string) ([]string, error) {
	isAccepted := func(arg string) bool { return !shapesPlan(arg) || slices.Contains(stored, arg) }
	if refused := slices.DeleteFunc(slices.Clone(given), isAccepted); len(refused) > 0 {
		return nil, fmt.Errorf("%w: it was planned without%s", recovery.ErrOptionsChanged, formatArgs(refused))
	}
	merged := slices.DeleteFunc(slices.Clone(stored), func(arg string) bool {
		name, _, _ := splitArg(arg)
		isOutdated := isReplaced(arg, given) || slices.Contains(perRunFlags, name)
		return isOutdated && !shapesPlan(arg) && !slices.Contains(given, arg)
	})
	for _, arg := range given {
		if !slices.Contains(merged, arg) {
			merged = append(merged, arg)
		}
	}
	return merged, nil
}

// formatArgs quotes arguments for a shell, and puts a space before each.
func formatArgs(args []string) (text string) {
	for _, arg := range args {
		switch name, value, hasValue := splitArg(arg); {
		case arg == keyCommandArg:
			text += " " + arg + " COMMAND"
		case !hasValue || value == "false":
			text += " " + shellQuote(arg)
		default:
			text += " --" + name + " " + shellQuote(value)
		}
	}
	return text
}
