package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func document(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// blocks returns the contents of the code blocks in one language.
func blocks(text, language string) []string {
	var all []string
	for _, block := range regexp.MustCompile("(?s)\n```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		all = append(all, block[1])
	}
	return all
}

// shell runs a line on a host, in the fixture's directory, and returns its stdout and exit code.
func (f *fixture) shell(node, line string) (string, int) {
	f.Helper()
	cmd := f.node(node).Command(f.Context(), "bash", "-c", line)
	cmd.Dir = f.dir
	cmd.Env = append(append(cmd.Env, f.env...), strings.Join([]string{"PATH=" + f.dir, filepath.Dir(exe), "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"}, ":"))
	var out, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		f.Fatalf("%s: %v", line, err)
	}
	f.transcript.Ran(node, line, cmd.ProcessState.ExitCode(), stderr.String())
	said := regexp.MustCompile(`(SWM(KEY|TKN)-1-)\S+`).ReplaceAllString(out.String()+stderr.String(), "${1}…")
	f.Logf("[%s] %s: exit %d\n%s", node, line, cmd.ProcessState.ExitCode(), said)
	return out.String(), cmd.ProcessState.ExitCode()
}
