package ship

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
)

func TestPeerSpellsTheBucketDifferently(t *testing.T) {
	ours := Store{Store: s3test.Open(t, s3.Options{Bucket: "bucket", Prefix: "p", Endpoint: "minio:9000"}), Endpoint: "minio:9000"}
	for id, want := range map[string]bool{
		ours.id():                           true,
		"https://MinIO:9000/ s3://bucket/p": true,
		" https://minio:9000/bucket/p":      true,
		"other:9000 s3://bucket/p":          false,
		"":                                  false,
	} {
		if ours.hasID(id) != want {
			t.Errorf("%q: want %v", id, want)
		}
	}
}
