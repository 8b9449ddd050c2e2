package engine

import (
	"fmt"
	"strings"
	"testing"
)

func TestLoginError(t *testing.T) {
	for output, want := range map[string]string{
		"Host key verification failed.":                  "Run `ssh -p 2222 admin@10.0.0.2 true`",
		"admin@10.0.0.2: Permission denied (publickey).": "Run `ssh-copy-id -p 2222 admin@10.0.0.2`",
		"ssh: connect to host: No route to host":         "<nil>",
	} {
		if got := fmt.Sprint(loginError("ssh://admin@10.0.0.2:2222", output)); !strings.Contains(got, want) {
			t.Errorf("%q gives %q, want %q", output, got, want)
		}
	}
}
