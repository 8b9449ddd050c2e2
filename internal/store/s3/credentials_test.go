package s3_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/textforms"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestCredentialsAsPeopleSaveThem(t *testing.T) {
	noCredentials(t)
	const secret = "a/b+c#d;e="
	o := s3.Options{Bucket: "bucket", Endpoint: "http://127.0.0.1:1", CredentialsFile: filepath.Join(t.TempDir(), "keys")}
	for kind, text := range map[string]string{
		"profiles":    "[other]\naws_access_key_id = no\n[default]\naws_access_key_id = id # ours\n# aws_access_key_id = old\naws_secret_access_key = %\n",
		"config":      "[profile default]\nAWS_ACCESS_KEY_ID: id\nAWS_SECRET_ACCESS_KEY: %\n",
		"variables":   "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=%\n",
		"shell":       "export AWS_ACCESS_KEY_ID=\"id\"\nexport AWS_SECRET_ACCESS_KEY='%' # new\n",
		"cmd":         "SET AWS_ACCESS_KEY_ID=id\nSET AWS_SECRET_ACCESS_KEY=%\n",
		"PowerShell":  "$Env:AWS_ACCESS_KEY_ID=\"id\"\n$env:AWS_SECRET_ACCESS_KEY = “%”\n",
		"rclone":      "[default]\ntype = s3\naccess_key_id = id\nsecret_access_key = %\n",
		"MinIO":       "MINIO_ROOT_USER=id\nMINIO_ROOT_PASSWORD=%\n",
		"console":     "Access key ID,Secret access key\nid,%\n",
		"spreadsheet": "sep=;\nUser name;Access key ID;Secret access key;\n;;;\nbackup;id;\"%\";\n",
	} {
		for form, data := range textforms.All(strings.ReplaceAll(text, "%", secret)) {
			require.NoError(t, os.WriteFile(o.CredentialsFile, data, 0o600))
			if v, err := s3test.Open(t, o).Keys(); err != nil || v.AccessKeyID != "id" || v.SecretAccessKey != secret {
				t.Errorf("%s, %s: other keys, %v", kind, form, err)
			}
		}
	}
	for text, want := range map[string]string{
		"[b2]\naws_access_key_id = id\naws_secret_access_key = canary\n[profile r2]\n": `no profile "default": set the store's profile to one of ["b2" "r2"]`,
		"AWS_ACCESS_KEY_ID=canary\n":                     "aws_secret_access_key is missing",
		"[default]\naws_secret_access_key = canary\n":    "aws_access_key_id is missing",
		"[default]\ncredential_process = false canary\n": "returned no keys",
		"id:canary\n": "expected the lines aws_access_key_id",
	} {
		require.NoError(t, os.WriteFile(o.CredentialsFile, []byte(text), 0o600))
		if _, err := s3test.Open(t, o).Keys(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	process := "[default]\n" + `credential_process = echo {"Version":1,"AccessKeyId":"id","SecretAccessKey":"s"}`
	require.NoError(t, os.WriteFile(o.CredentialsFile, []byte(process), 0o600))
	_, err := s3test.Open(t, o).Keys()
	require.NoError(t, err)
}

func TestCAFileInEveryEncoding(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	o := s3.Options{Bucket: "bucket", Endpoint: server.URL, CAFile: filepath.Join(t.TempDir(), "ca")}
	for form, data := range textforms.Encodings(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))) {
		require.NoError(t, os.WriteFile(o.CAFile, data, 0o600))
		if _, err := s3.New(o); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
}

func TestRoleBypassesTheProxy(t *testing.T) {
	noCredentials(t)
	server := s3test.Any(t)
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if "http://"+r.In.Host != server.Endpoint {
			t.Errorf("the proxy got %s", r.In.URL)
		}
	}})
	defer proxy.Close()
	o := server.Options(server.Bucket(t))
	o.CredentialsFile, o.RoleEndpoint, o.Proxy = "", role(t, server), proxy.URL
	require.NoError(t, s3test.Open(t, o).Ready(t.Context()))
}

func TestCheckWarnsOfCredentialsThatUnitsLack(t *testing.T) {
	noCredentials(t)
	server := s3test.Any(t)
	o := server.Options(server.Bucket(t))
	o.CredentialsFile, o.RoleEndpoint = "", noRole(t)
	require.NoError(t, os.Symlink(filepath.Dir(server.CredentialsFile), filepath.Join(os.Getenv("HOME"), ".aws")))
	if r := s3test.Open(t, o).Check(t.Context()); r.Failed() || verdicts(r)["credentials"] != snapshot.CheckWarn {
		t.Errorf("%+v", r)
	}
}
