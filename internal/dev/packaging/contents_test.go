package packaging_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// installed lists the files below /usr that every package format contains.
var installed = []string{
	"bin/swarmdr",
	"lib/systemd/system/swarmdr.service",
	"lib/systemd/system/swarmdr-backup.service",
	"lib/systemd/system/swarmdr-backup.timer",
	"share/bash-completion/completions/swarmdr",
	"share/fish/vendor_completions.d/swarmdr.fish",
	"share/man/man1/swarmdr.1.gz",
	"share/man/man1/swarmdr-log-show.1.gz",
	"share/doc/swarmdr/copyright",
	"share/doc/swarmdr/licenses.txt",
	"share/doc/swarmdr/format.md",
	"share/doc/swarmdr/runbooks/quorum-lost.md",
	"share/doc/swarmdr/examples/config.yaml",
	"share/doc/swarmdr/examples/hot.yaml",
	"share/doc/swarmdr/examples/cron.d/swarmdr",
	"share/doc/swarmdr/examples/unlock-key.conf",
	"share/doc/swarmdr/examples/swarmdr.rules.yaml",
	"share/doc/swarmdr/examples/swarmdr.json",
}

func testContents(t *testing.T, dist string) {
	deb := filepath.Join(dist, "swarmdr_1.2.3_amd64.deb")
	rpm := filepath.Join(dist, "swarmdr-1.2.3-1.x86_64.rpm")
	archive := filepath.Join(dist, "swarmdr_1.2.3_linux_amd64.tar.gz")

	want(t, "deb", paths(list(t, "dpkg-deb", "--contents", deb)), "./usr/", "share/zsh/vendor-completions/_swarmdr")
	want(t, "rpm", list(t, "rpm", "-qpl", rpm), "/usr/", "share/zsh/site-functions/_swarmdr")
	want(t, "archive", list(t, "tar", "-tf", archive), "swarmdr_1.2.3_linux_amd64/", "share/zsh/site-functions/_swarmdr")

	for _, line := range list(t, "dpkg-deb", "--contents", deb) {
		wantPlain(t, line)
	}
	for _, line := range list(t, "tar", "-tvf", archive) {
		wantPlain(t, line)
	}
	for _, line := range list(t, "rpm", "-qp", "--queryformat", "[%{FILEMODES:perms} %{FILEUSERNAME}/%{FILEGROUPNAME} %{FILENAMES}\n]", rpm) {
		wantPlain(t, line)
	}
	if got := list(t, "rpm", "-qp", "--queryformat", "%{NAME} %{VERSION} %{RELEASE} %{ARCH} %{OS} %{BUILDTIME}", rpm); got[0] != "swarmdr 1.2.3 1 x86_64 linux "+epoch {
		t.Errorf("the rpm identifies itself as %q", got)
	}
	if got := list(t, "dpkg-deb", "--show", "--showformat", "${Package} ${Version} ${Architecture}", deb); got[0] != "swarmdr 1.2.3 amd64" {
		t.Errorf("the deb identifies itself as %q", got)
	}
	if got := list(t, filepath.Join(dist, "linux/amd64/swarmdr"), "version"); !strings.HasPrefix(got[0], "swarmdr v1.2.3 ") {
		t.Errorf("the program identifies itself as %q", got)
	}
	wantNotice(t, dist)
}

// paths returns the names in a listing in the format of ls -l.
func paths(lines []string) []string {
	var names []string
	for _, line := range lines {
		fields := strings.Fields(line)
		names = append(names, fields[len(fields)-1])
	}
	return names
}

func want(t *testing.T, form string, got []string, prefix, zsh string) {
	t.Helper()
	for _, name := range append(installed, zsh) {
		if !slices.Contains(got, prefix+name) {
			t.Errorf("the %s has no %s", form, prefix+name)
		}
	}
	for _, name := range got {
		if strings.Contains(name, "/etc/systemd") || strings.Contains(name, ".wants") {
			t.Errorf("the %s enables %s", form, name)
		}
		if name == "/usr/bin" || name == "/usr/lib/systemd/system" || name == "/usr/share/man/man1" {
			t.Errorf("the %s owns %s", form, name)
		}
	}
}

// wantPlain checks that a file belongs to root, and that only root can write it.
func wantPlain(t *testing.T, line string) {
	t.Helper()
	fields := strings.Fields(line)
	mode, owner, name := fields[0], fields[1], fields[len(fields)-1]
	ok := mode == "-rw-r--r--" || mode == "drwxr-xr-x"
	switch {
	case strings.HasSuffix(name, "bin/swarmdr"):
		ok = mode == "-rwxr-xr-x"
	case strings.Contains(name, "/etc/swarmdr"):
		ok = mode == "drwx------"
	}
	if !ok || owner != "root/root" {
		t.Errorf("mode or owner: %s", line)
	}
}

// wantNotice checks that the release includes the licences of the linked modules.
func wantNotice(t *testing.T, dist string) {
	t.Helper()
	text := read(t, dist, "licenses.txt")
	for _, c := range bomOf(t, dist).Components {
		if c.Name != "std" && !strings.Contains(text, "==== "+c.Name+" "+c.Version+": ") {
			t.Errorf("no licence of %s %s", c.Name, c.Version)
		}
	}
	if !strings.Contains(text, "==== Go: LICENSE") {
		t.Error("no licence of Go")
	}
}
