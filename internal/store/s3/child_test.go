package s3_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// childArg makes the test binary a program that puts one object.
const childArg = "put-in-a-child"

// job is sent to the child on its standard input.
type job struct {
	Options s3.Options
	Size    int64
	Seed    bool // take the bytes of parts; otherwise a stream that does not repeat
}

func child() int {
	var j job
	if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
		fmt.Println("error:", err)
		return 1
	}
	s, err := s3.New(j.Options)
	if err == nil {
		err = s.Put(context.Background(), name, j.write)
	}
	if err != nil {
		fmt.Println("error:", err)
		return 1
	}
	fmt.Println("peak", peak())
	return 0
}

func (j job) write(w io.Writer) error {
	if j.Seed {
		_, err := w.Write(snapshottest.Random(7, int(j.Size)))
		return err
	}
	block := snapshottest.Random(8, 1<<16)
	for n := int64(0); n < j.Size; n += int64(len(block)) {
		copy(block, fmt.Sprint(n))
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
	return nil
}

// peak returns the highest resident memory of this process, in KiB.
func peak() string {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return err.Error()
	}
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			return strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB"))
		}
	}
	return "unknown"
}

func startChild(t *testing.T, j job) (*exec.Cmd, *bufio.Reader) {
	t.Helper()
	text, err := json.Marshal(j)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], childArg)
	cmd.Stdin = bytes.NewReader(text)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd, bufio.NewReader(out)
}

// An uploading process is killed at several moments. The name stays free, and a
// second process completes the upload.
func TestKilledUpload(t *testing.T) {
	server := s3test.Any(t)
	for pass := range 3 {
		t.Run(fmt.Sprintf("after %d parts", pass), func(t *testing.T) {
			o := server.Options(server.Bucket(t))
			through, proxy := proxied(t, server)
			stuck := o
			stuck.Endpoint = through.Endpoint
			release := holdParts(proxy, pass)
			defer release()
			first, _ := startChild(t, job{Options: stuck, Size: int64(len(parts)), Seed: true})
			waitForParts(t, server, o, pass)
			if err := first.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			first.Wait()
			release()
			s := s3test.Open(t, o)
			if exists(t, s) {
				t.Fatal("the object is there")
			}
			second, out := startChild(t, job{Options: o, Size: int64(len(parts)), Seed: true})
			line, _ := out.ReadString('\n')
			if err := second.Wait(); err != nil {
				t.Fatalf("second run: %v: %s", err, line)
			}
			if !bytes.Equal(read(t, s), parts) {
				t.Error("the data read back differs")
			}
			if uploads, _ := unfinished(t, server, o); uploads != 0 {
				t.Errorf("%d uploads are left", uploads)
			}
		})
	}
}

// holdParts forwards the first pass parts, and blocks the next part halfway until release is called.
func holdParts(proxy *faulty, pass int) (release func()) {
	released := make(chan struct{})
	proxy.with(func(_ http.ResponseWriter, r *http.Request, _ int) bool {
		if kind(r) == "partNumber" && proxy.count("PUT partNumber") > pass {
			r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, r.ContentLength/2), held(released)))
		}
		return false
	})
	return sync.OnceFunc(func() { close(released) })
}

// held fails after it is released.
type held chan struct{}

func (h held) Read(p []byte) (int, error) {
	<-h
	return broken{}.Read(p)
}

func waitForParts(t *testing.T, server *s3test.Server, o s3.Options, want int) {
	t.Helper()
	for begin := time.Now(); time.Since(begin) < time.Minute; time.Sleep(20 * time.Millisecond) {
		if uploads, held := unfinished(t, server, o); uploads == 1 && held >= want {
			return
		}
	}
	t.Fatalf("no upload with %d parts appears", want)
}

// The whole process needs 64 MiB at most, whatever the size of the object.
func TestMemoryOfALargeUpload(t *testing.T) {
	server := s3test.MinIO(t)
	o := server.Options(server.Bucket(t))
	o.PartSize = 0 // the default
	cmd, out := startChild(t, job{Options: o, Size: 1 << 30})
	line, _ := out.ReadString('\n')
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %s", err, line)
	}
	kib := 0
	if _, err := fmt.Sscanf(line, "peak %d", &kib); err != nil {
		t.Fatalf("%q: %v", line, err)
	}
	t.Logf("1 GiB with %d KiB resident at most", kib)
	if kib > 64<<10 {
		t.Errorf("%d KiB were resident", kib)
	}
}
