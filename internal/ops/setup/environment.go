package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// copyVariables gives the agent the shell's proxy and trusted certificates. A proxy's URL may contain a password, so the
// values go into a private file. systemd shows those of Environment= to every user.
const copyVariables = `sh -ec 'd=` + unitDir + "/" + unitName + `.d; mkdir -p $d; ` +
	`env | grep -iE "^((https?|no)_proxy|ssl_cert_(file|dir))=" | (umask 077; cat >$d/network.env); ` +
	`printf "[Service]\nEnvironmentFile=-$d/network.env\n" >$d/network.conf; ` +
	`systemctl daemon-reload; systemctl restart swarmdr'`

// EnvironmentAdvice returns a remedy if this process has a proxy or trusted certificates that the agent's unit lacks.
// It returns "" otherwise, and if the unit is not running.
func EnvironmentAdvice(ctx context.Context) string {
	if len(lackingVariables(os.Environ(), nil)) == 0 || !CanRunAgent() {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	pid, err := systemctl(ctx, "show", "--property=MainPID", "--value", unitName)
	if err != nil {
		return ""
	}
	environ, err := os.ReadFile("/proc/" + strings.TrimSpace(pid) + "/environ")
	names := lackingVariables(os.Environ(), strings.Split(string(environ), "\x00"))
	if err != nil || len(names) == 0 {
		return ""
	}
	command := copyVariables
	if os.Getenv("SUDO_USER") != "" {
		command = "sudo " + command
	}
	return fmt.Sprintf("the agent lacks this shell's %s, because systemd does not pass /etc/environment or a shell's variables to services. "+
		"To use the same settings for the agent's notifications and stores, run `%s`", words.List(names), command)
}

// lackingVariables returns the names of the shell's network settings that are missing or different in the agent.
func lackingVariables(shell, agent []string) []string {
	var names []string
	for _, name := range []string{"http_proxy", "https_proxy", "no_proxy", "SSL_CERT_FILE", "SSL_CERT_DIR"} {
		if value := valueOf(shell, name); value != "" && value != valueOf(agent, name) {
			names = append(names, name)
		}
	}
	hasProxy := valueOf(agent, "http_proxy") != "" || valueOf(agent, "https_proxy") != ""
	if !hasProxy && slices.Equal(names, []string{"no_proxy"}) {
		return nil
	}
	return names
}

// valueOf prefers the name in upper case, as net/http does.
func valueOf(environ []string, name string) string {
	values := map[string]string{}
	for _, entry := range environ {
		key, value, _ := strings.Cut(entry, "=")
		values[key] = value
	}
	return cmp.Or(values[strings.ToUpper(name)], values[name])
}
