package s3_test

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const docs = "../../../docs"

// restricted opens a store as a user who has only this policy.
func restricted(t *testing.T, server *s3test.Server, bucket, policy string) *s3.Store {
	t.Helper()
	o := server.Options(bucket)
	o.Prefix, o.CredentialsFile, o.LockMode, o.LockFor = "prod", server.User(t, policy), "governance", time.Hour
	return s3test.Open(t, o)
}

// TestPoliciesKeepVersions checks the promise that a deletion can be undone.
func TestPoliciesKeepVersions(t *testing.T) {
	server := s3test.MinIO(t)
	bucket := server.VersionedBucket(t)
	all := s3test.ReadPolicies(t, docs, bucket)
	const key = "prod/volume-data/CLUSTER/w1/pack"
	for name, policy := range map[string]string{"default": all.Default, "expire": all.Expire, "manager with data": all.ManagerWithData, "worker": all.Worker} {
		object, err := server.Client(t).Client.PutObject(t.Context(), bucket, key, strings.NewReader("x"), 1, minio.PutObjectOptions{})
		require.NoError(t, err)
		keys := credentials.NewFileAWSCredentials(server.User(t, policy), "default")
		user, err := minio.New(strings.TrimPrefix(server.Endpoint, "http://"), &minio.Options{Creds: keys})
		require.NoError(t, err)
		require.NoError(t, user.RemoveObject(t.Context(), bucket, key, minio.RemoveObjectOptions{}))
		if user.RemoveObject(t.Context(), bucket, key, minio.RemoveObjectOptions{VersionID: object.VersionID}) == nil {
			t.Errorf("the policy %q can delete a version", name)
		}
	}
}

// TestPoliciesPassTheCheck allows only the warnings that are true of keys that may not delete.
func TestPoliciesPassTheCheck(t *testing.T) {
	server := s3test.MinIO(t)
	for kind, bucket := range map[string]string{"plain": server.Bucket(t), "versioned": server.VersionedBucket(t), "locked": server.LockBucket(t)} {
		all, o := s3test.ReadPolicies(t, docs, bucket), server.Options(bucket)
		o.Prefix = "prod"
		if kind == "locked" {
			all.Default, o.LockMode, o.LockFor = all.DefaultWithLock, "governance", time.Hour
		}
		for name, c := range map[string]struct {
			policy   string
			warnings []string
		}{
			"default":           {all.Default, nil},
			"expire":            {all.Expire, nil},
			"manager":           {all.Manager, []string{"delete", "clean up"}},
			"manager with data": {all.ManagerWithData, []string{"delete", "clean up"}},
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				o.CredentialsFile = server.User(t, c.policy)
				wantHarmless(t, s3test.Open(t, o).Check(t.Context()), c.warnings...)
			})
		}
	}
}

func TestCheckWithDefaultRetention(t *testing.T) {
	server := s3test.MinIO(t)
	o := server.Options(server.LockBucket(t))
	mode, validity, unit := minio.Governance, uint(1), minio.Days
	require.NoError(t, server.Client(t).SetObjectLockConfig(t.Context(), o.Bucket, &mode, &validity, &unit))
	o.Prefix, o.CredentialsFile = "prod", server.User(t, s3test.ReadPolicies(t, docs, o.Bucket).DefaultWithLock)
	r := s3test.Open(t, o).Check(t.Context())
	wantHarmless(t, r, "delete")
	if slices.ContainsFunc(r, func(a snapshot.Answer) bool { return a.Do != "" && a.Workaround == "" }) {
		t.Errorf("the check asks for an action: %+v", r)
	}
}

func wantHarmless(t *testing.T, r snapshot.Report, warnings ...string) {
	t.Helper()
	var got []string
	for _, a := range r {
		if a.Verdict == snapshot.CheckFail || strings.Contains(a.Do, "DeleteObjectVersion") || strings.Contains(a.Do, "lifecycle") {
			t.Errorf("%+v", a)
		}
		if a.Verdict == snapshot.CheckWarn {
			got = append(got, a.Name)
		}
	}
	if !slices.Equal(got, warnings) {
		t.Errorf("got the warnings %q, want %q", got, warnings)
	}
}

// TestPolicies checks that each policy allows what it is for, and nothing else.
func TestPolicies(t *testing.T) {
	server := s3test.MinIO(t)
	bucket := server.LockBucket(t)
	all := s3test.ReadPolicies(t, docs, bucket)
	agent := restricted(t, server, bucket, all.Manager)
	expire := restricted(t, server, bucket, all.Expire)
	reader := restricted(t, server, bucket, all.Reader)

	if err := agent.Ready(t.Context()); err != nil {
		t.Errorf("agent, ready: %v", err)
	}
	small, large := []byte("manifest"), bytes.Repeat([]byte("archive "), 1<<20) // more than one part
	for name, data := range map[string][]byte{"a.json": small, "a.tar.age": large} {
		if err := putNamed(t, agent, name, data); err != nil {
			t.Fatalf("agent, put %s: %v", name, err)
		}
		for who, s := range map[string]*s3.Store{"agent": agent, "expire": expire, "reader": reader} {
			if got, err := readNamed(t, s, name); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s, read %s: %d bytes, %v", who, name, len(got), err)
			}
		}
		if err := agent.Lock(t.Context(), name, time.Now().Add(2*time.Hour)); err != nil {
			t.Errorf("agent, lock %s: %v", name, err)
		}
		if err := agent.Delete(t.Context(), name); err == nil {
			t.Errorf("agent removed %s", name)
		}
	}
	if err := putNamed(t, reader, "b.json", small); err == nil {
		t.Error("the reader wrote")
	}
	if err := reader.Delete(t.Context(), "a.json"); err == nil {
		t.Error("the reader removed")
	}
	if err := putNamed(t, restricted(t, server, server.Bucket(t), all.Manager), "a.json", small); err == nil {
		t.Error("the agent wrote to another bucket")
	}
	wantNames(t, reader, "a.json", "a.tar.age")
	if err := expire.Delete(t.Context(), "a.json"); !errors.Is(err, snapshot.ErrLocked) {
		t.Errorf("expire, remove what is locked: %v", err)
	}
}

// TestExpirePolicy checks that this policy is enough to remove unlocked objects.
func TestExpirePolicy(t *testing.T) {
	server := s3test.MinIO(t)
	bucket := server.Bucket(t)
	o := server.Options(bucket)
	o.Prefix = "prod"
	if err := putNamed(t, s3test.Open(t, o), "a.json", []byte("manifest")); err != nil {
		t.Fatal(err)
	}
	all := s3test.ReadPolicies(t, docs, bucket)
	if err := restricted(t, server, bucket, all.Manager).Delete(t.Context(), "a.json"); err == nil {
		t.Error("the agent removed it")
	}
	expire := restricted(t, server, bucket, all.Expire)
	wantNames(t, expire, "a.json")
	if err := expire.Delete(t.Context(), "a.json"); err != nil {
		t.Error(err)
	}
	wantNames(t, expire)
}

func putNamed(t *testing.T, s *s3.Store, name string, data []byte) error {
	return s.Put(t.Context(), name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

func readNamed(t *testing.T, s *s3.Store, name string) ([]byte, error) {
	r, err := s.Get(t.Context(), name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(r)
	return data, errors.Join(err, r.Close())
}

func wantNames(t *testing.T, s *s3.Store, want ...string) {
	t.Helper()
	var got []string
	for o, err := range s.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, o.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("there is %q, want %q", got, want)
	}
}
