package config_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
)

func saved(t *testing.T, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "c.yaml")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

func TestConfigAsSaved(t *testing.T) {
	for _, text := range []string{
		"zone_label: Gebäude\nnotify:\n  on: [quorum]\nstores:\n- url: s3://b\n  path_style: off\n",
		"zone_label: Gebäude\nnotify:\n  true:\n  - quorum\nstores:\n- url: s3://b\n  path_style: false\n",
		`{"agent": {"debug": true}, "zone_label": "Gebäude", "notify": {"true": ["quorum"]}, "stores": [{"url": "s3://b", "path_style": false}]}`,
	} {
		for form, data := range textforms.All(text) {
			c, err := config.Load(saved(t, data))
			if err != nil || c.ZoneLabel != "Gebäude" || !slices.Equal(c.Notify.On, []string{"quorum"}) || c.Stores[0].PathStyle != "off" {
				t.Errorf("%s of %q: %+v, %v", form, text, c, err)
			}
		}
	}
}

func TestConfigLineAndCause(t *testing.T) {
	for text, want := range map[string]string{
		"host: a\r\n\r\n# Z\xfcrich\r\n":               ":3: a character is not UTF-8",
		"notify:\n  on: [quorum]\n  true: [missed]\n":  `:3: mapping key "on" already defined`,
		"notify:\n  true:\n  - quorum\n  - all\n":      ":4: notify.on[1]",
		"agent:\n  debug: true\n\tlisten: ''\n":        ":3: the line is indented with a tab",
		"schedules:\n- name: a\n  cron: */5 * * * *\n": ":3: a cron line that begins with * or @ needs quotes",
		"host:\u00a0a\nzone_label: b\n":                ":1: the line has a no-break space",
		"```yaml\nhost: a\n```\n":                      ":1: the line is a Markdown code fence",
		"schedules:\n- {name: a, cron: @daily}\n":      ":2: a cron line that begins with * or @ needs quotes",
	} {
		if _, err := config.Load(saved(t, []byte(text))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestURLFilesAsSaved(t *testing.T) {
	const want = "https://example.net/a"
	for form, data := range textforms.All(want + "\n# Z\xfcrich\n") {
		path := saved(t, data)
		if urls, err := (&config.Notify{URLsFile: path}).ReadURLs(t.Context()); err != nil || !slices.Equal(urls, []string{want}) {
			t.Errorf("%s: %q, %v", form, urls, err)
		}
		if url, err := (&config.Heartbeat{URLFile: path}).ReadURL(); err != nil || url != want {
			t.Errorf("%s: heartbeat %q, %v", form, url, err)
		}
	}
	if _, err := config.URLLines([]byte("\nsmtp://h/?fromname=B\xfcro\n")); err == nil || !strings.HasPrefix(err.Error(), "line 2: ") {
		t.Errorf("Latin-1: %v", err)
	}
}
