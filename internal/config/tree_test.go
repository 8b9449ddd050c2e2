package config_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestSpellings(t *testing.T) {
	const bucket = "{url: 's3://a', region: r, profile: p}"
	for text, plain := range map[string]string{
		"stores: [{url: 's3://b', lock_mode: COMPLIANCE, sse: KMS, checksum: SHA256, path_style: Auto}]": "stores: [{url: 's3://b', lock_mode: compliance, sse: kms, checksum: sha256, path_style: auto}]",
		"stores: [{url: 's3://b', path_style: YES, region: EU}]":                                         "stores: [{url: 's3://b', path_style: on, region: 'EU'}]",
		"autopilot: {mode: Act, managers: '3'}\nnotify: {on: [QUORUM]}":                                  "autopilot: {mode: act, managers: 3}\nnotify: {on: [quorum]}",
		`{"retention": {"daily": "030"}, "agent": {"debug": "True", "share_settings": "no"}}`:            "retention: {daily: 30}\nagent: {debug: true}",
		"retention: {daily: 030, yearly: 1.5}\nagent: {listen: }":                                        "retention: {daily: 24, yearly: 1}",
		scheduleWith("cron: '@DAILY', zone: utc" + backup):                                               scheduleWith(daily + ", zone: UTC" + backup),

		"stores: [&a " + bucket + ", {url: 's3://b', <<: *a}]":                                          "stores: [" + bucket + ", {url: 's3://b', region: r, profile: p}]",
		"x-a: &a {region: r}\nx-b: &b {region: s, profile: p}\nstores: [{<<: [*a, *b], url: 's3://a'}]": "stores: [" + bucket + "]",
		"x-a: &a {zone_label: a}\nx-b: &b {<<: *a, host: 'tcp://b'}\n<<: *b":                            "zone_label: a\nhost: tcp://b",
		"~: a\nzone_label: b": "zone_label: b",
		"zone_label: &a COMPLIANCE\nstores: [{url: 's3://b', lock_mode: *a}]": "zone_label: COMPLIANCE\nstores: [{url: 's3://b', lock_mode: compliance}]",
	} {
		got, err := config.Parse("c", []byte(text))
		want, plainErr := config.Parse("c", []byte(plain))
		if err != nil || plainErr != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v\n got %+v\nwant %+v", text, err, plainErr, got, want)
		}
	}
}

func TestOneRefusal(t *testing.T) {
	bomb := func(form string) string {
		text := "x-0: &a0 {a: b}\n"
		for i := range 12 {
			text += fmt.Sprintf("x-%d: &a%[1]d "+form+"\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
		}
		return text
	}
	for _, tc := range [][2]string{
		{strings.Repeat("host: a\n", 1000), `c:2: mapping key "host" already defined at line 1`},
		{strings.Repeat("host: a\n", 100_000), "too large"},
		{strings.Repeat("#", 2<<20), "too large"},
		{bomb("[%s]"), "too large"},
		{bomb("{<<: [%s]}"), "too large"},
		{"x-a: &a " + strings.Repeat("a", 100_000) + "\nrecipients: [" + strings.Repeat("*a,", 100) + "]", "too large"},
		{"host: " + strings.Repeat("[", 100) + strings.Repeat("]", 100), "c:1: the file is nested too deeply"},
		{"host: " + strings.Repeat("[", 500_000), "nested too deeply"},
		{"spool: {max: 1." + strings.Repeat("1", 1000) + "GiB}", "the size has more than"},
		{"retention: {within: " + strings.Repeat("1s", 1000) + "}", "the duration has more than"},
		{"stores: &a [*a]", "an alias contains itself"},
		{"agent: &a {<<: *a}", "an alias contains itself"},
		{"agent:\n  <<: a", "c:2: the merge key << needs fields"},
		{"x-a: &a {regoin: r}\nstores: [{<<: *a, url: 's3://b'}]", "c:1: unknown field regoin"},
		{"agent: {x-a: b}", "unknown field x-a"},
		{"retention: {daily: '0.5'}", "expected a number"},
		{"retention: {daily: 9223372036854775808}", "c:1: the number is out of range: the limit is "},
		{"retention: {daily: 99999999999999999999999}", "c:1: the number is out of range: the limit is "},
	} {
		_, err := config.Parse("c", []byte(tc[0]))
		if found, ok := errors.AsType[*config.Error](err); !ok || len(found.Problems) != 1 || !strings.Contains(err.Error(), tc[1]) {
			t.Errorf("%.60q: got %.200v, want %q", tc[0], err, tc[1])
		}
	}
}

func TestSettingsHideSecrets(t *testing.T) {
	for _, text := range []string{
		"notify: {urls: ['t0ken://t0ken'], urls_command: [pass, t0ken], urls_file: 'https://h/t0ken'}",
		"unlock_key_command: ['echo t0ken']\nengine: {stop: [K=t0ken, a], start: [a, t0ken]}",
		"unlock_key_file: SWMKEY-1-t0ken\ndrill: {identity_file: t0ken}\nrecipients: [AGE-SECRET-KEY-1t0ken]",
		"host: ssh://u:t0ken@h\nstores: ['s3://u:t0ken/t0ken@b', 'https://h/b?t0ken', 's3://u:t0ken#@t0ken@b', 'file://u:t0ken@h/a?t0ken']",
		"stores: [{url: 's3://b', proxy: 'http://u:t0ken@p', endpoint: 'u:t0ken@h', credentials_file: t0ken}]",
		"stores:\n- file:///a\n - https://u:t0ken@h/b",
		"stores: ['file://u:t0ken%zz@h/a', 't0ken@h']",
		scheduleWith(daily + ", run: [backup, --unlock-key-command, echo t0ken]"),
	} {
		settings, err := config.Settings("c", []byte(text))
		require.NoError(t, err)
		if all := fmt.Sprint(settings, config.Warnings("c", []byte(text))); strings.Contains(all, "t0ken") {
			t.Errorf("%q: %s", text, all)
		}
	}
}
