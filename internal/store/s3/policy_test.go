package s3_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The policies in docs/backups.md, in the same order.
const (
	agentPolicy = iota
	expirePolicy
	readPolicy
	policies
)

// policiesOf returns the document's policies for a test bucket. The document shows the first policy in
// full. For the others it shows only the action lists that differ, which come last.
func policiesOf(t *testing.T, bucket string) []string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/backups.md")
	if err != nil {
		t.Fatal(err)
	}
	actions := regexp.MustCompile(`(?s)"Action": \[.*?\]`)
	var found []string
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		policy := strings.ReplaceAll(block[1], "swarm-backups", bucket)
		if len(found) > 0 {
			own, first := actions.FindAllString(policy, -1), actions.FindAllString(found[0], -1)
			policy = found[0]
			for i, list := range own {
				policy = strings.Replace(policy, first[len(first)-len(own)+i], list, 1)
			}
		}
		if !json.Valid([]byte(policy)) {
			t.Fatalf("no policy: %s", policy)
		}
		found = append(found, policy)
	}
	if len(found) != policies {
		t.Fatalf("%d policies in the document", len(found))
	}
	return found
}

// restricted opens a store with credentials that have only this policy.
func restricted(t *testing.T, server *s3test.Server, bucket, policy string) *s3.Store {
	t.Helper()
	session, err := credentials.NewSTSAssumeRole(server.Endpoint, credentials.STSAssumeRoleOptions{
		AccessKey: server.AccessKey, SecretKey: server.SecretKey, Policy: policy, DurationSeconds: 3600,
	})
	if err != nil {
		t.Fatal(err)
	}
	v, err := session.GetWithContext(server.Client(t).CredContext())
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "credentials")
	text := fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\naws_session_token = %s\n", v.AccessKeyID, v.SecretAccessKey, v.SessionToken)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o := server.Options(bucket)
	o.Prefix, o.CredentialsFile, o.LockMode, o.LockFor = "prod", file, "governance", time.Hour
	return s3test.Open(t, o)
}

// TestPolicies checks that each policy allows what it is for, and nothing else.
func TestPolicies(t *testing.T) {
	server := s3test.MinIO(t)
	bucket := server.LockBucket(t)
	all := policiesOf(t, bucket)
	agent := restricted(t, server, bucket, all[agentPolicy])
	expire := restricted(t, server, bucket, all[expirePolicy])
	reader := restricted(t, server, bucket, all[readPolicy])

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
	if err := putNamed(t, restricted(t, server, server.Bucket(t), all[agentPolicy]), "a.json", small); err == nil {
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
	all := policiesOf(t, bucket)
	if err := restricted(t, server, bucket, all[agentPolicy]).Delete(t.Context(), "a.json"); err == nil {
		t.Error("the agent removed it")
	}
	expire := restricted(t, server, bucket, all[expirePolicy])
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
