package packaging_test

import (
	"debug/buildinfo"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
)

// document has the fields that a CycloneDX reader uses.
type document struct {
	BOMFormat, SpecVersion, SerialNumber string
	Metadata                             struct {
		Timestamp string
		Component struct {
			PURL   string
			Hashes []struct{ Alg, Content string }
		}
	}
	Components   []struct{ Name, Version, PURL string }
	Dependencies []struct {
		Ref       string
		DependsOn []string
	}
}

func bomOf(t *testing.T, dist string) (d document) {
	t.Helper()
	data := read(t, dist, "swarmdr_1.2.3_linux_amd64.cdx.json")
	if err := json.Unmarshal([]byte(data), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

// testModules checks that the SBOM lists each linked module once, and has the binary's checksum.
func testModules(t *testing.T, dist string) {
	d := bomOf(t, dist)
	program := filepath.Join(dist, "linux/amd64/swarmdr")
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]string{}
	for _, c := range d.Components {
		if seen[c.Name] != "" {
			t.Errorf("%s is there twice", c.Name)
		}
		seen[c.Name] = c.Version
	}
	for _, m := range info.Deps {
		if seen[m.Path] != m.Version || m.Replace != nil {
			t.Errorf("%s %s: %q", m.Path, m.Version, seen[m.Path])
		}
	}
	if len(seen) != len(info.Deps)+1 || seen["std"] != strings.TrimPrefix(info.GoVersion, "go") {
		t.Errorf("%d components of %d modules, std %s", len(seen), len(info.Deps), seen["std"])
	}
	main := d.Metadata.Component
	sum, _, _ := strings.Cut(list(t, "sha256sum", program)[0], " ")
	if len(main.Hashes) != 1 || main.Hashes[0].Content != sum || main.PURL != "pkg:golang/github.com/swarmdr/swarmdr@1.2.3?goos=linux&goarch=amd64" {
		t.Errorf("the program is %+v, its checksum %s", main, sum)
	}
	if d.BOMFormat != "CycloneDX" || d.Metadata.Timestamp != "2026-11-22T03:09:43Z" || len(d.SerialNumber) != len("urn:uuid:")+36 {
		t.Errorf("%s %s %s", d.BOMFormat, d.Metadata.Timestamp, d.SerialNumber)
	}
	if len(d.Dependencies) != len(seen)+1 || d.Dependencies[0].Ref != main.PURL || len(d.Dependencies[0].DependsOn) != len(seen) {
		t.Errorf("%d dependencies", len(d.Dependencies))
	}
}
