package dockerd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// ErrBadCommand means that engine.stop or engine.start cannot work.
var ErrBadCommand = errors.New("invalid command")

var (
	errMisspelled    = errors.New("looks like a misspelling")
	errNotExecutable = errors.New("not an executable program")
	errNoInterpreter = errors.New("needs the interpreter")
)

// Check reports the mistakes that can be detected without running the commands.
func (c Commands) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	check := func(verb string, argv []string) error {
		if err := checkCommand(ctx, verb, argv); err != nil {
			return fmt.Errorf("%w in engine.%s: %w. Correct it in swarmdr's configuration", ErrBadCommand, verb, err)
		}
		return nil
	}
	return errors.Join(check("stop", c.StopArgv), check("start", c.StartArgv))
}

// plainCommand matches a script that is one command without any shell syntax.
var plainCommand = regexp.MustCompile(`^[\w/. @-]+$`)

func checkCommand(ctx context.Context, verb string, argv []string) error {
	if len(argv) == 0 {
		return errors.New("it is empty")
	}
	if err := checkProgram(argv[0]); err != nil {
		return err
	}
	program := filepath.Base(argv[0])
	args := argv[1:]
	if slices.Contains([]string{"sh", "bash", "dash"}, program) && len(args) > 1 && args[0] == "-c" {
		return checkScript(ctx, verb, argv[0], args[1])
	}
	if slices.Contains([]string{"sudo", "env", "nohup", "setsid"}, program) && len(args) > 0 && args[0] != "" && !strings.ContainsAny(args[0], "-=") {
		return checkCommand(ctx, verb, args)
	}
	if !slices.Contains(args, verb) {
		if i := slices.IndexFunc(args, func(arg string) bool { return isTypo(arg, verb) }); i >= 0 {
			return fmt.Errorf("%q %w of %s", args[i], errMisspelled, verb)
		}
	}
	return checkUnits(ctx, program, args)
}

// checkProgram also looks for the interpreter of a script.
func checkProgram(name string) error {
	path, err := exec.LookPath(name)
	if err != nil {
		return fmt.Errorf("%q is %w", name, errNotExecutable)
	}
	head := make([]byte, 256)
	if f, err := os.Open(path); err == nil {
		n, _ := f.Read(head)
		head = head[:n]
		f.Close()
	}
	line, _, _ := strings.Cut(string(head), "\n")
	if rest, ok := strings.CutPrefix(line, "#!"); ok {
		// The carriage return of a file from Windows is part of the name.
		interpreter, _, _ := strings.Cut(strings.TrimLeft(strings.ReplaceAll(rest, "\t", " "), " "), " ")
		if _, err := exec.LookPath(interpreter); err != nil {
			return fmt.Errorf("%s %w %q, which does not exist", path, errNoInterpreter, interpreter)
		}
	}
	return nil
}

func checkScript(ctx context.Context, verb, shell, script string) error {
	if out, err := exec.CommandContext(ctx, shell, "-n", "-c", script).CombinedOutput(); err != nil && ctx.Err() == nil {
		return errors.New(rejection(out))
	}
	words := strings.Fields(strings.TrimPrefix(script, "exec "))
	if len(words) == 0 || !plainCommand.MatchString(script) {
		return nil
	}
	// `command -v` prints no path for a builtin.
	if out, err := exec.CommandContext(ctx, shell, "-c", `command -v "$0"`, words[0]).Output(); ctx.Err() != nil || (err == nil && !strings.Contains(string(out), "/")) {
		return nil //nolint:nilerr // a timeout proves nothing
	}
	return checkCommand(ctx, verb, words)
}

// isTypo reports whether word differs from want by one missing, added or swapped letter.
func isTypo(word, want string) bool {
	if word == want || slices.Contains([]string{"stat", "top", "stops", "starts"}, word) {
		return false
	}
	for i := range len(want) + 1 {
		missing := i < len(want) && word == want[:i]+want[i+1:]
		added := len(word) == len(want)+1 && word[:i]+word[i+1:] == want && word[i] >= 'a'
		swapped := i+1 < len(want) && word == want[:i]+want[i+1:i+2]+want[i:i+1]+want[i+2:]
		if missing || added || swapped {
			return true
		}
	}
	return false
}

// checkUnits looks up the services that systemctl, service or rc-service would start or stop.
func checkUnits(ctx context.Context, program string, args []string) error {
	var names []string
	switch {
	case len(args) < 2 || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") || strings.ContainsAny(arg, "*?[") }):
	case program == "systemctl" && slices.Contains([]string{"start", "restart", "stop"}, args[0]):
		names = args[1:]
	case program == "service" || program == "rc-service":
		if _, err := os.Stat(filepath.Join("/etc/init.d", args[0])); err != nil {
			names = args[:1]
		}
	}
	for _, name := range names {
		unit := name
		if !slices.Contains([]string{".service", ".socket", ".target", ".mount", ".timer"}, filepath.Ext(name)) {
			unit += ".service"
		}
		u, _ := (&Systemd{Service: unit}).Unit(ctx)
		switch {
		case u.LoadState == "masked" && !slices.Contains(args, "stop"):
			return fmt.Errorf("%s is masked", unit)
		case u.LoadState == "not-found" || program == "rc-service":
			return fmt.Errorf("there is no service %s", sanitize.Text(name))
		}
	}
	return nil
}
