package cli_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// exitsTimeout is far longer than any command in a script takes.
const exitsTimeout = 50 * time.Second

// exits is the program `exits CODE COMMAND [ARG...]`. It forwards signals to the command, and succeeds
// if the command exits with that code within exitsTimeout.
func exits() {
	code, err := strconv.Atoi(os.Args[1])
	if err != nil {
		fatal(err)
	}
	cmd := command(os.Args[2:])
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	if err := cmd.Start(); err != nil {
		fatal(err)
	}
	go func() {
		for s := range signals {
			cmd.Process.Signal(s)
		}
	}()
	time.AfterFunc(exitsTimeout, func() { cmd.Process.Kill() })
	if got := exitCode(cmd.Wait()); got != code {
		fatal(fmt.Errorf("exit code %d, want %d", got, code))
	}
}

// isolated is the program `isolated COMMAND [ARG...]`. It runs the command in a network namespace
// without links, and passes its exit code on. Root is not needed if user namespaces are allowed.
func isolated() {
	cmd := command(os.Args[1:])
	cmd.SysProcAttr = tier.OwnNetwork()
	if cmd.SysProcAttr == nil {
		fatal(errors.New("this machine allows no network namespace"))
	}
	os.Exit(exitCode(cmd.Run()))
}

func command(argv []string) *exec.Cmd {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd
}

func exitCode(err error) int {
	exit := (*exec.ExitError)(nil)
	if err != nil && !errors.As(err, &exit) {
		fatal(err)
	}
	if err == nil {
		return 0
	}
	return exit.ExitCode()
}

func fatal(err error) {
	fmt.Fprintf(os.Stderr, "%s: %v\n", os.Args[0], err)
	os.Exit(99)
}

// report writes the report of a successful or failed drill in all formats, with signatures: NAME.json,
// NAME.json.sig and so on.
func report(ts *testscript.TestScript, neg bool, args []string) {
	want(ts, neg, args, "report NAME ERROR")
	with, ok := ts.Value("keys").(scriptKeys)
	if !ok {
		ts.Fatalf("no signer")
	}
	begun := time.Date(2026, 11, 22, 3, 0, 0, 0, time.UTC)
	r := &drill.Report{
		Format: drill.FormatVersion, Tool: "swarmdr script", Host: "m3", Begun: begun, Ended: begun.Add(8 * time.Second),
		OK: args[1] == "", Error: args[1], Snapshot: "c/n/20261122T020000.000Z",
		Phases: []drill.Phase{{Name: "open", Text: "fetch it", MS: 1500, Error: args[1]}}, RecoveryMS: 1500,
	}
	asJSON, err := r.JSON()
	ts.Check(err)
	asXML, err := r.JUnit()
	ts.Check(err)
	for form, text := range map[string][]byte{".json": asJSON, ".xml": asXML, ".txt": r.Text()} {
		signature, err := drill.Sign(text, with.signer)
		ts.Check(err)
		ts.Check(os.WriteFile(ts.MkAbs(args[0]+form), text, 0o600))
		ts.Check(os.WriteFile(ts.MkAbs(args[0]+form+".sig"), signature, 0o600))
	}
}

// segmentSizeMutex guards wal.SegmentSizeBytes, because the scripts run in parallel.
var segmentSizeMutex sync.Mutex

// segments rewrites the log of a fixture's copy with the WAL package that dockerd uses, in segments of
// 8 KiB instead of 64 MB. It names them $SEGMENT1, $SEGMENT2 and $SEGMENT3. There must be at least
// three.
func segments(ts *testscript.TestScript, neg bool, args []string) {
	want(ts, neg, args, "segments DIR")
	dir := ts.MkAbs(args[0] + "/swarm/raft/wal-v3-encrypted")
	whole, err := wal.OpenForRead(zap.NewNop(), dir, walpb.Snapshot{})
	ts.Check(err)
	metadata, state, entries, err := whole.ReadAll() // also closes the files
	ts.Check(err)
	ts.Check(os.RemoveAll(dir))
	ts.Check(writeSegments(dir, metadata, state, entries))

	files, err := filepath.Glob(dir + "/*.wal")
	ts.Check(err)
	if len(files) < 3 {
		ts.Fatalf("%d segments, want 3 or more", len(files))
	}
	for i, name := range []string{"SEGMENT1", "SEGMENT2", "SEGMENT3"} {
		ts.Setenv(name, files[i])
	}
}

func writeSegments(dir string, metadata []byte, state raftpb.HardState, entries []raftpb.Entry) error {
	segmentSizeMutex.Lock()
	defer segmentSizeMutex.Unlock()
	defer func(size int64) { wal.SegmentSizeBytes = size }(wal.SegmentSizeBytes)
	wal.SegmentSizeBytes = 8 << 10
	w, err := wal.Create(zap.NewNop(), dir, metadata)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := w.Save(state, []raftpb.Entry{e}); err != nil {
			return err
		}
	}
	return w.Close()
}

// webhook starts a server, puts its HOST:PORT into $WEBHOOK, and adds a line to a file for each
// accepted request. It rejects requests below /full.
func webhook(ts *testscript.TestScript, neg bool, args []string) {
	want(ts, neg, args, "webhook FILE")
	path := ts.MkAbs(args[0])
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/full") {
			http.Error(w, r.URL.String(), http.StatusInsufficientStorage)
			return
		}
		f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			http.Error(w, "no file", http.StatusInternalServerError)
			return
		}
		defer f.Close()
		fmt.Fprintln(f, r.Method, r.URL.Path)
	}))
	ts.Defer(s.Close)
	ts.Setenv("WEBHOOK", strings.TrimPrefix(s.URL, "http://"))
}
