package config

import "testing"

func TestWorkerSetup(t *testing.T) {
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ACCESS_KEY_ID"} {
		t.Setenv(name, "")
	}
	const (
		bucket = "s3://backups/swarm"
		byHand = "configure the same stores as on this manager and run `swarmdr setup --volumes all`"
	)
	for name, c := range map[string]struct {
		stores []Store
		want   string
	}{
		"keys": {
			[]Store{{URL: bucket, Endpoint: "minio:9000", CredentialsFile: "/etc/keys", UploadLimit: 1}},
			"save the bucket's keys in FILE and run `swarmdr setup --store s3://backups/swarm --endpoint minio:9000 --credentials-file FILE --volumes all`",
		},
		"a role, and a directory": {
			[]Store{{URL: bucket}, {URL: "file:///mnt/a b"}},
			"mount the store's directory and run `swarmdr setup --store s3://backups/swarm --store 'file:///mnt/a b' --volumes all`",
		},
		"two providers":          {[]Store{{URL: bucket}, {URL: bucket, Endpoint: "minio:9000"}}, byHand},
		"setting without a flag": {[]Store{{URL: bucket, CAFile: "/etc/ca.pem"}}, byHand},
		"secret in the endpoint": {[]Store{{URL: bucket, Endpoint: "user:hush@minio:9000"}}, byHand},
		"secret in the URL":      {[]Store{{URL: "https://minio/backups?token=hush"}}, byHand},
	} {
		if got := (Config{Stores: c.stores}).WorkerSetup(true).Advice("w1").String(); got != "on w1, "+c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
