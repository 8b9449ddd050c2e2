package setup

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

func TestKeysThatMayNotDelete(t *testing.T) {
	server := s3test.MinIO(t)
	bucket := server.Bucket(t)
	policies := s3test.ReadPolicies(t, "../../../docs", bucket)
	const index, own = "volume-index/CLUSTER/", "volume-data/CLUSTER/w1/"
	for name, c := range map[string]struct {
		policy                string
		hasVolumes, hasRestic bool
		want                  string
	}{
		"no backups of data":   {policies.Manager, false, false, ""},
		"data on other nodes":  {policies.Manager, true, false, "below " + index + ". Allow"},
		"data on this manager": {policies.Manager, true, true, "below " + index + " and " + own},
		"further statement":    {policies.ManagerWithData, true, true, ""},
		"default":              {policies.Default, true, true, ""},
		"worker":               {policies.Worker, false, true, ""},
		"worker, no deletion":  {policies.Manager, false, true, "below " + own},
	} {
		r := &run{node: engine.Status{ClusterID: "CLUSTER", Hostname: "w1"}, manager: Manager{HasVolumes: c.hasVolumes}}
		r.Warn = func(string) {}
		if c.hasRestic {
			r.restic = restic.Program{Path: "restic"}
		}
		o := server.Options(bucket)
		o.Prefix, o.CredentialsFile = "prod", server.User(t, c.policy)
		r.checkDeletion(t.Context(), s3test.Open(t, o))
		if got := strings.Join(r.result.Warnings, "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
