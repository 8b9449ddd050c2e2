package imagearchive_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/imagearchive"
)

func fingerprint(t *testing.T, config string) string {
	var c imagearchive.Config
	require.NoError(t, json.Unmarshal([]byte(config), &c))
	return c.Fingerprint()
}

func copyOf(t *testing.T, files map[string]string, fingerprint string) (map[string]string, error) {
	var in, out bytes.Buffer
	require.NoError(t, nodetest.WriteTar(&in, files))
	err := imagearchive.Copy(&out, &in, fingerprint)
	copied, _ := nodetest.ReadTar(&out) // it is cut off after an error
	if err != nil && copied["manifest.json"]+copied["index.json"] != "" {
		t.Error("Docker could load the output of a failed copy")
	}
	return copied, err
}

// ociArchive is as from the containerd store. Its image and a second one have the name vault:1 wherever one can stand.
func ociArchive() (files map[string]string, config, root string) {
	files = map[string]string{"oci-layout": "{}", "repositories": `{"vault":{"1":"0"}}`}
	add := func(content string) (name, descriptor string) {
		hex := fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
		files["blobs/sha256/"+hex] = content
		return "blobs/sha256/" + hex, fmt.Sprintf(`{"mediaType":"x","digest":"sha256:%s","size":%d`, hex, len(content))
	}
	layerName, layer := add("layer")
	var entries, roots []string
	for _, user := range []string{"other", "web"} {
		config = `{"config":{"User":"` + user + `"},"rootfs":{"diff_ids":["sha256:1"]}}`
		configName, descriptor := add(config)
		_, manifest := add(`{"config":` + descriptor + `},"layers":[` + layer + `}]}`)
		_, root = add(`{"manifests":[` + manifest + `}]}`)
		roots = append(roots, root+`,"annotations":{"io.containerd.image.name":"docker.io/library/vault:1"}}`)
		entries = append(entries, fmt.Sprintf(`{"Config":%q,"Layers":[%q],"RepoTags":["vault:1"],"Parent":"vault"}`, configName, layerName))
	}
	files["index.json"] = `{"manifests":[` + strings.Join(roots, ",") + `]}`
	files["manifest.json"] = "[" + strings.Join(entries, ",") + "]"
	return files, config, root
}

func TestCopyLeavesOneImageWithoutName(t *testing.T) {
	files, config, root := ociArchive()
	for range 2 { // a stored archive is copied again when it is loaded
		var err error
		files, err = copyOf(t, files, fingerprint(t, config))
		require.NoError(t, err)
		if strings.Contains(fmt.Sprint(files), "vault") || strings.Count(files["manifest.json"], "Config") != 1 {
			t.Errorf("the archive has a name or a second image: %v", files)
		}
		if !strings.Contains(files["index.json"], `"manifests":[`+root+`}]`) {
			t.Errorf("the index does not keep the digest of the image alone: %s", files["index.json"])
		}
	}
}

func TestCopyRefusesIncompleteImages(t *testing.T) {
	for _, name := range []string{"config.json", "layer.tar", "manifest.json"} {
		files := nodetest.Archive("web")
		delete(files, name)
		if _, err := copyOf(t, files, ""); !errors.Is(err, imagearchive.ErrIncomplete) {
			t.Errorf("without %s: %v", name, err)
		}
	}
	other := fingerprint(t, nodetest.Archive("web" + nodetest.ARM)["config.json"])
	if _, err := copyOf(t, nodetest.Archive("web"), other); !errors.Is(err, imagearchive.ErrIncomplete) {
		t.Errorf("with only another platform: %v", err)
	}
	for name, content := range map[string]string{"./manifest.json": "[]", "blobs/sha256/00": "changed"} {
		files := nodetest.Archive("web")
		files[name] = content
		if _, err := copyOf(t, files, ""); err == nil {
			t.Errorf("the file %s is accepted", name)
		}
	}
}

func TestCopyFollowsLinkToRepeatedLayer(t *testing.T) {
	var link, files bytes.Buffer
	require.NoError(t, tar.NewWriter(&link).WriteHeader(&tar.Header{Name: "b/layer.tar", Typeflag: tar.TypeSymlink, Linkname: "../a/layer.tar"}))
	require.NoError(t, nodetest.WriteTar(&files, map[string]string{
		"a/layer.tar":   "layer",
		"c.json":        `{"rootfs":{"diff_ids":["1","1"]}}`,
		"manifest.json": `[{"Config":"c.json","Layers":["a/layer.tar","b/layer.tar"]}]`,
	}))
	require.NoError(t, imagearchive.Copy(io.Discard, io.MultiReader(&link, &files), ""))
}

func TestFingerprint(t *testing.T) {
	seen := map[string]string{}
	for _, config := range []string{
		`{}`, `{"architecture":"arm"}`, `{"architecture":"arm","variant":"v7"}`, `{"rootfs":{"diff_ids":["1"]}}`,
		`{"config":{"Labels":{"a":"b"}}}`, `{"config":{"Volumes":{"/a":{}}}}`, `{"config":{"ExposedPorts":{"80/udp":{}}}}`,
		`{"config":{"Healthcheck":{"Test":["NONE"]}}}`, `{"config":{"StopSignal":"INT"}}`, `{"config":{"Shell":["sh"]}}`,
	} {
		if other, found := seen[fingerprint(t, config)]; found {
			t.Errorf("%s and %s have the same fingerprint", config, other)
		}
		seen[fingerprint(t, config)] = config
	}
	classic := `{"os":"linux","created":"2026-01-01T01:00:00+01:00","config":{"Env":null,"Labels":{},"ExposedPorts":{"80/tcp":{}}},"rootfs":{"type":"layers"}}`
	containerd := `{"created":"2026-01-01T00:00:00Z","config":{"Env":[],"ExposedPorts":{"80":{}}},"rootfs":{"diff_ids":[]}}`
	if fingerprint(t, classic) != fingerprint(t, containerd) {
		t.Error("the fingerprint depends on how the configuration is written")
	}
}
