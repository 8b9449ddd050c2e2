// Package s3test starts real S3 servers for tests, on loopback and with their own directories and
// credentials. They stop when the test ends.
package s3test

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/pki"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// Server is a running S3 server.
type Server struct {
	Endpoint        string // a URL
	AccessKey       string
	SecretKey       string
	CredentialsFile string
	Dir             string // the server's data
	CAFile          string // for a server with TLS
}

// Any starts a versitygw in make test, which has no MinIO, and a MinIO in make
// e2e.
func Any(t testing.TB) *Server {
	t.Helper()
	if tier.Now() < tier.E2E {
		return VersityGW(t)
	}
	return MinIO(t)
}

// MinIO starts a MinIO that can encrypt. Its tests run in make e2e.
func MinIO(t testing.TB) *Server {
	t.Helper()
	if _, isBenchmark := t.(*testing.B); !isBenchmark { // benchmarks have no tier
		tier.Need(t, tier.E2E)
	}
	return minIO(t, newServer(t, "http"))
}

// SmallMinIO starts a MinIO with its own disk of that size, such as "64m".
func SmallMinIO(t testing.TB, size string) *Server {
	t.Helper()
	tier.Need(t, tier.E2E)
	s := newServer(t, "http")
	tier.NeedRoot(t)
	require.NoError(t, unix.Mount("tmpfs", s.Dir, "tmpfs", 0, "size="+size))
	t.Cleanup(func() {
		if err := unix.Unmount(s.Dir, 0); err != nil {
			t.Error(err)
		}
	})
	return minIO(t, s)
}

// MinIOWithTLS starts a MinIO whose certificate CAFile verifies.
func MinIOWithTLS(t testing.TB) *Server {
	t.Helper()
	tier.Need(t, tier.E2E)
	return minIO(t, newServer(t, "https"))
}

func minIO(t testing.TB, s *Server) *Server {
	t.Helper()
	certs := filepath.Join(t.TempDir(), "certs")
	require.NoError(t, os.Mkdir(certs, 0o700))
	if strings.HasPrefix(s.Endpoint, "https:") {
		s.CAFile = writeCertificate(t, certs)
	}
	s.start(t, "minio-pinned", []string{"server", "--quiet", "--address", s.address(), "--certs-dir", certs, s.Dir},
		"MINIO_ROOT_USER="+s.AccessKey, "MINIO_ROOT_PASSWORD="+s.SecretKey, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"MINIO_KMS_SECRET_KEY=test:"+kmsKey, "HOME="+t.TempDir())
	// MinIO serves its root user before it has loaded the other users, who get 503 until then.
	unknownUser := *s
	unknownUser.AccessKey = "nobody"
	unknownUser.wait(t, func(err error) bool { return minio.ToErrorResponse(err).Code == "InvalidAccessKeyId" })
	return s
}

// kmsKey is 32 zero bytes, in base64.
const kmsKey = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="

// VersityGW starts a versitygw over a directory.
func VersityGW(t testing.TB) *Server {
	t.Helper()
	return VersityGWIn(t, t.TempDir())
}

// VersityGWIn starts a versitygw over dir. Several servers, each with its own keys, can share a directory.
func VersityGWIn(t testing.TB, dir string) *Server {
	t.Helper()
	s := newServer(t, "http")
	s.Dir = dir
	s.start(t, "versitygw", []string{"--quiet", "--port", s.address(), "posix", "--versioning-dir", t.TempDir(), s.Dir},
		"ROOT_ACCESS_KEY="+s.AccessKey, "ROOT_SECRET_KEY="+s.SecretKey)
	return s
}

// Rclone starts `rclone serve s3` with the flags of docs/rclone.md. It reaches Dir through a second
// rclone that serves the protocol "sftp" or "webdav", or directly with "local".
func Rclone(t testing.TB, protocol string) *Server {
	t.Helper()
	tier.Need(t, tier.E2E)
	s, home := newServer(t, "http"), "HOME="+t.TempDir()
	remote, address := s.Dir, freeAddress(t)
	if protocol != "local" {
		password, err := exec.Command(Command(t, "rclone"), "obscure", s.SecretKey).Output()
		require.NoError(t, err)
		start(t, "rclone", []string{"serve", protocol, "--addr", address, "--user", "u", "--pass", s.SecretKey, s.Dir}, home)
		require.Eventually(t, "rclone serves "+protocol, func() error {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				_ = conn.Close()
			}
			return err
		})
		server := map[string]string{"sftp": "host=" + strings.Replace(address, ":", ",port=", 1), "webdav": "url='http://" + address + "'"}[protocol]
		remote = fmt.Sprintf(":%s,%s,user=u,pass=%s:", protocol, server, strings.TrimSpace(string(password)))
	}
	s.start(t, "rclone", []string{"serve", "s3", "--addr", s.address(), "--etag-hash", "", remote},
		home, fmt.Sprintf(`RCLONE_AUTH_KEY="%s,%s"`, s.AccessKey, s.SecretKey))
	return s
}

// Fake runs gofakes3 in this process. It has no locks and ignores credentials.
func Fake(t testing.TB) *Server {
	t.Helper()
	return serveFake(t, s3mem.New())
}

// LargeFake is like Fake, for one bucket with many objects.
func LargeFake(t testing.TB) *Server {
	t.Helper()
	return serveFake(t, &indexed{Backend: s3mem.New()})
}

func serveFake(t testing.TB, backend gofakes3.Backend) *Server {
	t.Helper()
	s := newServer(t, "http")
	fake := httptest.NewUnstartedServer(gofakes3.New(backend).Server())
	fake.Config.ErrorLog = log.New(io.Discard, "", 0) // it writes some headers twice
	fake.Start()
	t.Cleanup(fake.Close)
	s.Endpoint = fake.URL
	return s
}

func newServer(t testing.TB, scheme string) *Server {
	t.Helper()
	s := &Server{
		Endpoint: scheme + "://" + freeAddress(t), AccessKey: "user" + strings.ToLower(rand.Text()[:8]), SecretKey: rand.Text(),
		Dir: t.TempDir(),
	}
	s.CredentialsFile = WriteCredentials(t, s.AccessKey, s.SecretKey)
	return s
}

// WriteCredentials writes a file for s3.Options.CredentialsFile.
func WriteCredentials(t testing.TB, access, secret string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials")
	text := fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", access, secret)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// ReadOnlyCredentials returns a file with temporary keys of a MinIO that only read a bucket.
func (s *Server) ReadOnlyCredentials(t testing.TB, bucket string) string {
	t.Helper()
	policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow",
		"Action": ["s3:ListBucket", "s3:GetBucketLocation", "s3:GetObject"], "Resource": ["arn:aws:s3:::%[1]s", "arn:aws:s3:::%[1]s/*"]}]}`, bucket)
	return s.limitedCredentials(t, policy)
}

// PrefixCredentials returns a file with temporary keys of a MinIO that have the policy for a worker:
// they reach only the objects below a prefix, which ends with a slash.
func (s *Server) PrefixCredentials(t testing.TB, bucket, prefix string) string {
	t.Helper()
	return s.limitedCredentials(t, fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": ["s3:GetBucketLocation"], "Resource": ["arn:aws:s3:::%[1]s"]},
		{"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::%[1]s"], "Condition": {"StringLike": {"s3:prefix": ["%[2]s*"]}}},
		{"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"], "Resource": ["arn:aws:s3:::%[1]s/%[2]s*"]}]}`, bucket, prefix))
}

func (s *Server) limitedCredentials(t testing.TB, policy string) string {
	t.Helper()
	session, err := credentials.NewSTSAssumeRole(s.Endpoint, credentials.STSAssumeRoleOptions{AccessKey: s.AccessKey, SecretKey: s.SecretKey, Policy: policy})
	require.NoError(t, err)
	v, err := session.GetWithContext(s.Client(t).CredContext())
	require.NoError(t, err)
	return WriteCredentials(t, v.AccessKeyID, v.SecretAccessKey+"\naws_session_token = "+v.SessionToken)
}

func freeAddress(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	return l.Addr().String()
}

func (s *Server) address() string {
	_, address, _ := strings.Cut(s.Endpoint, "://")
	return address
}

// Command returns the path of a server that make setup installs.
func Command(t testing.TB, name string) string {
	t.Helper()
	tier.Need(t, tier.Quick)
	dir := cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers")
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); err != nil {
		tier.Missing(t, "the program "+name+", which make setup installs")
	}
	return path
}

func (s *Server) start(t testing.TB, name string, args []string, env ...string) {
	t.Helper()
	start(t, name, args, env...)
	s.wait(t, func(err error) bool { return err == nil })
}

// start runs a server and kills only that process after the test.
func start(t testing.TB, name string, args []string, env ...string) {
	t.Helper()
	output, err := os.Create(filepath.Join(t.TempDir(), name+".log"))
	require.NoError(t, err)
	cmd := exec.Command(Command(t, name), args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(env, "PATH="+os.Getenv("PATH")), output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	ended, err := startOnThread(cmd)
	require.NoError(t, err)
	t.Cleanup(func() {
		if err := cmd.Process.Kill(); err != nil {
			t.Errorf("end %s: %v", name, err)
		}
		<-ended
		if text, err := os.ReadFile(output.Name()); t.Failed() && err == nil {
			t.Logf("%s: %s", name, text[max(0, len(text)-4096):])
		}
		output.Close()
	})
}

// startOnThread keeps the thread that started the process alive. The kernel kills the process when
// that thread exits, and Go terminates threads that were in a namespace.
func startOnThread(cmd *exec.Cmd) (ended chan struct{}, err error) {
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // it gets killed
		}
		close(ended)
	}()
	return ended, <-started
}

// wait lists buckets until ready accepts the answer.
func (s *Server) wait(t testing.TB, ready func(error) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), tier.Timeout)
	defer cancel()
	client := s.Client(t)
	for {
		_, err := client.ListBuckets(ctx)
		if ready(err) {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("%s is not ready: %v", s.Endpoint, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// Credentials returns AccessKey and SecretKey. It does not read CredentialsFile.
func (s *Server) Credentials() *credentials.Credentials {
	return credentials.NewStaticV4(s.AccessKey, s.SecretKey, "")
}

// Client returns a client that bypasses the store.
func (s *Server) Client(t testing.TB) *minio.Core {
	t.Helper()
	o := &minio.Options{Creds: s.Credentials(), MaxRetries: 1, Region: "us-east-1"}
	if s.CAFile != "" {
		certs, err := nodecert.Read(s.CAFile)
		require.NoError(t, err)
		o.Secure, o.Transport = true, &http.Transport{TLSClientConfig: &tls.Config{RootCAs: nodecert.Pool(certs)}}
	}
	c, err := minio.NewCore(s.address(), o)
	require.NoError(t, err)
	return c
}

// Bucket creates an empty bucket.
func (s *Server) Bucket(t testing.TB) string { return s.bucket(t, minio.MakeBucketOptions{}) }

// LockBucket creates a bucket with object lock, which also keeps versions.
func (s *Server) LockBucket(t testing.TB) string {
	return s.bucket(t, minio.MakeBucketOptions{ObjectLocking: true})
}

// VersionedBucket creates a bucket that keeps versions.
func (s *Server) VersionedBucket(t testing.TB) string {
	t.Helper()
	name := s.Bucket(t)
	require.NoError(t, s.Client(t).EnableVersioning(t.Context(), name))
	return name
}

func (s *Server) bucket(t testing.TB, o minio.MakeBucketOptions) string {
	t.Helper()
	name := "b-" + strings.ToLower(rand.Text()[:12])
	require.NoError(t, s.Client(t).MakeBucket(t.Context(), name, o))
	return name
}

// Options returns options for a store in that bucket. Its retries take no more
// than a second.
func (s *Server) Options(bucket string) s3.Options {
	return s3.Options{
		Bucket: bucket, Endpoint: s.Endpoint, CredentialsFile: s.CredentialsFile, CAFile: s.CAFile,
		PartSize: 5 << 20, Retries: 4,
	}
}

// Open opens a store.
func Open(t testing.TB, o s3.Options) *s3.Store {
	t.Helper()
	s, err := s3.New(o)
	require.NoError(t, err)
	return s
}

// writeCertificate puts a certificate for 127.0.0.1 into dir, with the file names that
// MinIO expects. It returns the path of the CA to trust.
func writeCertificate(t testing.TB, dir string) string {
	t.Helper()
	files := pki.New(t)
	require.NoError(t, os.Rename(files.Cert, filepath.Join(dir, "public.crt")))
	require.NoError(t, os.Rename(files.Key, filepath.Join(dir, "private.key")))
	return files.CA
}
