// Package node backs up and restores the data on this host, at the request of a manager. It needs
// no manager itself, no unlock key and no identity.
//
// The work runs in a process of its own, `swarmdr volume node`, which the manager starts directly,
// through ssh or through this host's agent. That process reads one [Request] from its standard input,
// then only the replies to its questions, and stops when the input ends. So the work never outlives its caller.
//
// The prefix of a file names its job:
//
//	backup       copies files, live or during a pause, and uploads them
//	postgres     makes the base backup of a running PostgreSQL
//	dump         has the commands of the built-in dumps
//	restore      downloads files, moves them into place, and loads dumps
//	look         describes the files of a mount, and where they come from
//	repository   opens, checks, repairs and prunes the restic repositories
//	path         resolves host paths, and decides which of them may be read or written
//	signing      reaches the manager's buckets without their keys
//	share        recognizes network and cluster file systems, mounts their volumes, and checks what they refuse
package node

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// Op is what a request asks for.
type Op string

// The operations. All can be repeated.
const (
	// Check changes nothing. It verifies that restic works, and reports which mounts have data. It also describes the
	// images and, if it has no mounts, the containers, as Survey does.
	Check Op = "check"
	// Diagnose changes nothing, and needs neither restic nor dockerd. It reports the condition of dockerd and its disk.
	Diagnose Op = "diagnose"
	// Survey changes nothing, and needs no restic. It reports which of the mounts exist, and what the
	// containers of the services really have mounted.
	Survey Op = "survey"
	// Look changes nothing, and needs no restic. It describes the files of the mounts, for the audit of a recovery.
	Look Op = "look"
	// DateChanges changes nothing either. It reports when each mount last changed before this node got its first task.
	DateChanges Op = "date-changes"
	// Backup copies the mounts, or a dump, into each store of this host. A mount that is inside another
	// one is not copied again.
	Backup Op = "backup"
	// Grant lets the backup with the same Turn pause.
	Grant Op = "grant"
	// Verify checks this host's repositories, and marks those that are damaged.
	Verify Op = "verify"
	// Clean removes what a killed backup has left, and the cache of a recovery.
	Clean Op = "clean"
	// Forget removes restic snapshots from this host's repositories.
	Forget Op = "forget"
	// Inspect changes nothing, and needs no dockerd. It reports what would keep a restore of the mounts from working.
	Inspect Op = "inspect"
	// CheckPorts either listens until its input ends, with a probe.Listening as its only step, or dials other hosts.
	CheckPorts Op = "check-ports"
	// Fetch downloads the files for a Restore where no container can reach them, as far as there is such a place.
	// Discard removes them.
	Fetch   Op = "fetch"
	Discard Op = "discard"
	// Stage downloads the other files for a Restore, once the tasks have stopped. It changes no data, and Discard removes them too.
	Stage Op = "stage"
	// Restore fills the mounts that are empty. For a dump, it leaves them empty.
	Restore Op = "restore"
	// Load waits for the task, and feeds the dump to its restore command.
	Load Op = "load"
	// LoadImage loads the backup of an image, unless the host has an image with that name.
	LoadImage Op = "load-image"
	// AwaitExit waits until the service has no running container.
	AwaitExit Op = "await-exit"
)

// protocol is in each request and each result, and both sides refuse any other. Raise it when a change would make a node or
// a manager of the last release misread the other one. Releases up to 103ffecc have none, and refuse the field.
const protocol = 1

// Request is one operation. It contains secrets. A node refuses fields that it does not know.
type Request struct {
	// Protocol is set by MarshalJSON.
	Protocol  int             `json:"protocol"`
	Op        Op              `json:"op"`
	ServiceID string          `json:"service_id,omitempty"`
	Method    workload.Method `json:"method,omitempty"`
	Mounts    []Mount         `json:"mounts,omitempty"`
	// Command is the dump command or the restore command, for the task's container.
	Command []string `json:"command,omitempty"`
	// EncryptedCommands takes the place of the dump command. It is encrypted with the password of the repository.
	EncryptedCommands string `json:"encrypted_commands,omitempty"`
	// Commands are those that Verify encrypts, by service.
	Commands map[string]volumes.Commands `json:"commands,omitempty"`
	// ReadData makes Verify read all objects, and not a sample.
	ReadData bool `json:"read_data,omitempty"`
	// ExcludeFiles are patterns for workload.MatchesFile. They never apply inside a database.
	ExcludeFiles []string `json:"exclude_files,omitempty"`
	// ExcludedBefore, if set, are the patterns for volumes.Measurement.AsBefore.
	ExcludedBefore *[]string `json:"excluded_before,omitempty"`
	// Turn is a random name with which a backup awaits the permission for its pause. See StepAwaitsTurn.
	Turn string `json:"turn,omitempty"`
	// Automatic means that swarmdr has chosen the pause, so that one which is unlikely to fit is not tried.
	// MayStayLive makes the live copy the backup if no fallback fits, and needs no pause for changes of logs. For Forget,
	// Automatic means that the retention has chosen the snapshots, so that the prune may wait.
	Automatic   bool `json:"automatic,omitempty"`
	MayStayLive bool `json:"may_stay_live,omitempty"`
	// Images are the references that Survey and Check look for, by service ID.
	Images map[string]string `json:"images,omitempty"`
	// FinishedTasks are the IDs of the tasks of which Check finds out whether somebody has stopped them.
	FinishedTasks []string `json:"finished_tasks,omitempty"`
	// Image is the ID of the image to save, or the reference of the one to load.
	Image string `json:"image,omitempty"`
	// Fingerprint is the one that this image must have. It is empty for a backup of release ad237dbe.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Timeout limits a pause, a dump, or the wait for a task.
	Timeout time.Duration `json:"timeout_ns,omitempty"`

	// Cluster and Hostname lead to this host's repository. Its password is encrypted to Recipients.
	Cluster    string   `json:"cluster,omitempty"`
	Hostname   string   `json:"hostname,omitempty"`
	Recipients []string `json:"recipients,omitempty"`
	// Snapshots are those to forget, or those that a restore reads.
	Snapshots []string `json:"snapshots,omitempty"`

	// Buckets are those for which the manager signs requests. A host with buckets of its own uses them only for OfferedSource.
	Buckets []s3.Offer `json:"buckets,omitempty"`

	// Repository and Password name the source of a restore. It is in Backend, in the bucket with the URL OfferedSource, or else in
	// any store of this host.
	OfferedSource string          `json:"offered_source,omitempty"`
	Repository    string          `json:"repository,omitempty"`
	Password      string          `json:"password,omitempty"`
	Backend       *restic.Backend `json:"backend,omitempty"`
	// KeyHint is for the repository in Backend or OfferedSource.
	KeyHint string `json:"key_hint,omitempty"`
	// SharesCache keeps restic's cache for the next restore. Clean removes it, and so does a backup.
	SharesCache bool `json:"shares_cache,omitempty"`
	// RestoreID is the same when an interrupted restore is repeated. BackupName is the backup that has the Snapshots.
	RestoreID  string `json:"restore_id,omitempty"`
	BackupName string `json:"backup_name,omitempty"`
	// KeepOld renames existing data, so that it can be replaced.
	KeepOld bool `json:"keep_old,omitempty"`
	// Except are the paths that other requests fill. Inside a mount, they are left as they are.
	Except []workload.Data `json:"except,omitempty"`
	// ToStop are the IDs of other services that the manager stops before a restore, so that Check allows their containers.
	ToStop []string `json:"to_stop,omitempty"`
	// Isolated makes Load wait for a task that no client can reach.
	Isolated bool `json:"isolated,omitempty"`
	// DataRoot is dockerd's directory, for Inspect.
	DataRoot string `json:"data_root,omitempty"`
	// Listen and Dial are for CheckPorts.
	Listen *probe.ListenOptions `json:"listen,omitempty"`
	Dial   []probe.Endpoint     `json:"dial,omitempty"`
}

// MarshalJSON adds the protocol of this release.
func (r Request) MarshalJSON() ([]byte, error) {
	type plain Request
	r.Protocol = protocol
	return json.Marshal(plain(r))
}

// Mount is a volume or a bind mount. Of its Part, a backup needs only Data and Shared.
type Mount struct {
	volumes.Part
	// ChosenShare means that the policy backs up the share that has this data.
	ChosenShare bool `json:"chosen_share,omitempty"`
	// Options are those with which a missing volume is created, or mounted from its share.
	Options map[string]string `json:"options,omitempty"`
	// ByHand means that the options come from the backup, because the service's spec has none.
	ByHand bool `json:"by_hand,omitempty"`
	// Uncovered means that the request restores nothing into this mount. Check still reports whether it has files.
	Uncovered bool `json:"uncovered,omitempty"`
}

// Result is the answer to a request. It contains no secrets, apart from CommandOutput.
type Result struct {
	Protocol int `json:"protocol"`
	// Repository is the path of the restic repository in a store, and Key is its encrypted password.
	// Copies has one entry for each store that works.
	Repository string `json:"repository,omitempty"`
	Key        string `json:"key,omitempty"`
	Copies     []Copy `json:"copies,omitempty"`
	// Verified are the repositories that have passed Verify, and Damage describes those that it has marked.
	Verified []Location `json:"verified,omitempty"`
	Damage   []string   `json:"damage,omitempty"`
	// IndexDamaged means that Damage has a restic.ErrIndexDamaged.
	IndexDamaged bool              `json:"index_damaged,omitempty"`
	Commands     map[string]string `json:"commands,omitempty"`
	// Settings are what a replacement of this node needs, encrypted with the password of the repository.
	Settings string `json:"settings,omitempty"`
	// Version and Obstacles are the result of Inspect.
	Version   string    `json:"version,omitempty"`
	Obstacles []Failure `json:"obstacles,omitempty"`
	// Health is the result of Diagnose.
	Health *cause.NodeHealth `json:"health,omitempty"`
	// Outcomes are in the order of Request.Dial.
	Outcomes []probe.Outcome `json:"outcomes,omitempty"`
	// These are the result of Survey.
	Found   []Found              `json:"found,omitempty"`
	Tasks   []Task               `json:"tasks,omitempty"`
	Images  []volumes.FoundImage `json:"images,omitempty"`
	Outside []Container          `json:"outside,omitempty"`
	Machine string               `json:"machine,omitempty"`
	// Blocked has a clause for each mount of a container that has not answered in time.
	Blocked []string `json:"blocked,omitempty"`
	// Problems describe which mounts and stores a backup has left out, and why.
	Problems []string `json:"problems,omitempty"`
	// ProblemKinds has the kinds of the Problems that have one.
	ProblemKinds map[string]errkind.Kind `json:"problem_kinds,omitempty"`
	// Present are the mounts that have data, apart from what this restore has written.
	Present []workload.Data `json:"present,omitempty"`
	// Paths are where the mounts of a Check lead. A volume that does not exist has an empty one.
	Paths []string `json:"paths,omitempty"`
	// Measured describes the files of the mounts, if a Check or an Inspect names no backup. It may lack any mount.
	Measured []volumes.Part `json:"measured,omitempty"`
	// Sights are the result of Look, in the order of the mounts. KeyID is the volumes.KeyID of this host's repositories.
	Sights []Sight `json:"sights,omitempty"`
	KeyID  string  `json:"key_id,omitempty"`
	// StoppedTasks are those of Request.FinishedTasks that somebody has stopped.
	StoppedTasks []string `json:"stopped_tasks,omitempty"`
	// Changes are the result of DateChanges, in the order of the mounts.
	Changes []time.Time `json:"changes,omitempty"`
	// Attached are the present mounts whose disk has survived, so that the restore only creates their volume.
	Attached []workload.Data `json:"attached,omitempty"`
	// Placed are the mounts that Restore has filled, or has prepared for a dump.
	Placed []workload.Data `json:"placed,omitempty"`
	// RestoreWarnings are sentences about the files in these mounts.
	RestoreWarnings []string `json:"restore_warnings,omitempty"`
	// OldPaths are where the earlier data is kept.
	OldPaths []string `json:"old_paths,omitempty"`
	// Untouched means that a restore has failed before any attempt changed a mount, or that no image was loaded.
	Untouched bool `json:"untouched,omitempty"`
	// CommandOutput is the engine.ExitError.Output of a dump or a restore command. It must be neither stored nor logged.
	CommandOutput string `json:"command_output,omitempty"`
	// CommandCode is the exit code of that command.
	CommandCode int `json:"command_code,omitempty"`

	Failure
}

// Location is a repository. Store is the URL by which the node knows the store.
type Location struct {
	Store      string `json:"store"`
	Repository string `json:"repository"`
}

// Copy is what a backup has written to one store.
type Copy struct {
	Location
	volumes.Contents
}

// Failure is an error in JSON.
type Failure struct {
	Error string `json:"error,omitempty"`
	// Code names the sentinel error of Error, if it has one.
	Code string `json:"code,omitempty"`
	// ErrorKind is the cause behind that.
	ErrorKind errkind.Kind `json:"error_kind,omitempty"`
}

func newFailure(err error) Failure {
	f := Failure{Error: errlist.Text(err), ErrorKind: errkind.Of(err)}
	for code, kind := range codes {
		if errors.Is(err, kind) {
			f.Code = code
		}
	}
	return f
}

// NoRestic is the Failure of a host without restic.
var NoRestic = Failure{Error: restic.ErrUnusable.Error() + ", but restic is not installed", Code: "restic"}

// Err returns nil for the zero Failure.
func (f Failure) Err() error {
	if f.Error == "" {
		return nil
	}
	return f.ErrorKind.Wrap(remoteError{f.Error, codes[f.Code]})
}

var (
	// ErrHasData means that a restore would overwrite data.
	ErrHasData = errors.New("a restore does not overwrite existing data")
	// ErrNotAllowed means that the configuration of the node does not allow a bind mount.
	ErrNotAllowed = errors.New("it is not below a directory in volumes.bind_paths of that host")
	// ErrLinkNotAllowed takes the place of ErrNotAllowed if the path leads through a symbolic link.
	ErrLinkNotAllowed = errors.New("volumes.bind_paths of that host does not allow that")
	// ErrUnreadable means that restic has failed during a restore, which may work from another store.
	ErrUnreadable = errors.New("restic cannot restore the backup")
	// ErrAbsent means that a volume or a path does not exist.
	ErrAbsent = errors.New("it does not exist")
	// ErrNotMounted means that a mount has Shared set, but is not on a share on this host.
	ErrNotMounted = errors.New("its share is not mounted")
	// ErrNoSpace means that a restore would fill a file system.
	ErrNoSpace = errors.New("not enough disk space")
	// ErrPauseTooLong means that a pause has ended at its limit, before the copy was complete.
	ErrPauseTooLong = errors.New("the pause is too long")
	// ErrBusy means that nothing was forgotten, because a backup is running.
	ErrBusy = errors.New("another backup is using the repository")
	// ErrOtherVersion means that the node has done nothing, because it does not understand the manager.
	ErrOtherVersion = errors.New("the node and the manager run different versions of swarmdr. Install the same version on both hosts")
)

var codes = map[string]error{
	"restic": restic.ErrUnusable, "has-data": ErrHasData, "not-allowed": ErrNotAllowed, "not-stored": volumes.ErrNotStored, "unreadable": ErrUnreadable,
	"absent": ErrAbsent, "busy": ErrBusy, "no-space": ErrNoSpace, "pause-too-long": ErrPauseTooLong, "link-not-allowed": ErrLinkNotAllowed,
	"not-mounted": ErrNotMounted, "blocked": mounts.ErrBlocked, "other-version": ErrOtherVersion,
}

type remoteError struct {
	text string
	kind error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.kind }

// commandError has the text of a Failure, and the output of the command that has caused it.
type commandError struct {
	error
	exit engine.ExitError
}

func (e commandError) Unwrap() []error { return []error{e.error, e.exit} }

// ParseResult returns a result and its error, from which engine.CommandOutput gets the output of a failed command.
func ParseResult(data []byte) (r Result, err error) {
	if err := json.Unmarshal(data, &r); err != nil {
		return r, fmt.Errorf("read the result: %w", err)
	}
	if r.Protocol != protocol {
		return Result{}, ErrOtherVersion
	}
	if r.Err() != nil && (r.CommandOutput != "" || r.CommandCode != 0) {
		return r, commandError{r.Err(), engine.ExitError{Code: r.CommandCode, Output: r.CommandOutput}}
	}
	return r, r.Err()
}

func (r *Result) setProblemKind(text string, kind errkind.Kind) {
	if kind == "" {
		return
	}
	if r.ProblemKinds == nil {
		r.ProblemKinds = map[string]errkind.Kind{}
	}
	r.ProblemKinds[text] = kind
}

// line is one line of the process's output.
type line struct {
	Step     string          `json:"step,omitempty"`
	Question json.RawMessage `json:"question,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
}

// exitTimeout is how long the process may take to resume its tasks after its input has ended.
const exitTimeout = time.Minute

// Call starts a command that runs [Node.Serve], sends it a Request in JSON, and returns the JSON of its
// Result. cmd must have been created with the context of the call. The error has the command's message,
// unless the caller has set cmd.Stderr. ask is nil for a request without buckets.
func Call(ctx context.Context, cmd *exec.Cmd, request []byte, onStep func(string), ask Ask) (result []byte, err error) {
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	var stderr strings.Builder
	cmd.Stderr = cmp.Or[io.Writer](cmd.Stderr, &stderr)
	cmd.WaitDelay = exitTimeout
	cmd.Cancel = func() error { return in.Close() }
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	_, _ = fmt.Fprintf(in, "%s\n", request) // the exit status is more useful
	for lines := json.NewDecoder(engine.SkipLoginOutput(cmd, out)); result == nil; {
		var l line
		if lines.Decode(&l) != nil {
			break
		}
		result = l.Result
		if l.Step != "" {
			onStep(l.Step)
		}
		if l.Question != nil && !answer(in, ask, l.Question) {
			in.Close()
		}
	}
	in.Close()
	if result != nil { // the kernel may keep the process until a blocked mount has answered its last requests
		exit, cancel := context.WithCancel(ctx)
		cancel() // OrAbandon still waits a second
		_, _ = await.OrAbandon(exit, func(context.Context) (any, error) { return nil, cmd.Wait() })
	} else {
		err = cmd.Wait()
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case result != nil:
		return result, nil
	case err == nil:
		return nil, errors.New("`swarmdr volume node` returned no result")
	case stderr.Len() == 0:
		return nil, fmt.Errorf("`swarmdr volume node` returned no result (%w)", err)
	default:
		message, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n")
		return nil, fmt.Errorf("`swarmdr volume node` returned no result (%v): %s", err, message)
	}
}

func answer(to io.Writer, ask Ask, question []byte) (isAnswered bool) {
	if ask == nil {
		return false
	}
	reply := ask(question)
	_, err := fmt.Fprintf(to, "%s\n", reply)
	return reply != nil && err == nil
}

// Serve reads a request, carries it out, and writes the progress and the result. It returns an error
// only if it cannot write the result.
func (n Node) Serve(ctx context.Context, in *bufio.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mutex sync.Mutex
	lines := json.NewEncoder(out)
	write := func(l line) error {
		mutex.Lock()
		defer mutex.Unlock()
		return lines.Encode(l)
	}
	w := &worker{Node: n}
	w.step = func(format string, args ...any) { _ = write(line{Step: fmt.Sprintf(format, args...)}) }
	requests := json.NewDecoder(in)
	requests.DisallowUnknownFields()
	var answer Result
	if requests.Decode(&w.Request) != nil || w.Request.Protocol != protocol { // the decoder's error may quote a secret
		hostname, _ := os.Hostname()
		answer.Failure = newFailure(fmt.Errorf("host %s refuses the request: %w", hostname, ErrOtherVersion))
	} else {
		w.ask = askInTurn(ctx, cancel, requests, write)
		answer = w.runWatched(ctx)
	}
	answer.Protocol = protocol
	result, _ := json.Marshal(answer) // it has only strings and numbers
	return write(line{Result: result})
}
