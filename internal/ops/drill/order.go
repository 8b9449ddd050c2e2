package drill

// order is a request, sent as a line of JSON to the sandbox's stdin. The sandbox replies with one line
// on its stdout.
type order struct {
	Do string `json:"do"`
	// Host is for set-up only.
	Host *hostSpec `json:"host,omitempty"`
}

const (
	doSetUp   = "set-up"
	doStart   = "start"
	doStop    = "stop"
	doInspect = "look"
	doExplain = "ask why dockerd has exited"
)

type hostSpec struct {
	Name string `json:"name"`
	// Addresses are IP addresses without a port.
	Addresses []string `json:"addresses"`
	Dockerd   string   `json:"dockerd"`
	// Engine is the Docker Engine version.
	Engine string `json:"engine"`
	// Space is nil unless tasks may run.
	Space *space `json:"space,omitempty"`
}

type answer struct {
	Error  string  `json:"error,omitempty"`
	Closed *Closed `json:"closed,omitempty"`
	// Ended describes how dockerd exited, with its last log line. It is empty while dockerd runs.
	Ended string `json:"ended,omitempty"`
}

// Paths in the sandbox, in memory.
const (
	memoryDir    = "/run"
	dataRoot     = memoryDir + "/data"
	swarmDir     = dataRoot + "/swarm"
	stateDir     = memoryDir + "/state"
	execRoot     = memoryDir + "/exec"
	temporaryDir = memoryDir + "/tmp"
	dockerSocket = memoryDir + "/docker.sock"
	dockerLog    = memoryDir + "/dockerd.log"
	ctrdRoot     = memoryDir + "/containerd/root"
	ctrdState    = memoryDir + "/containerd/state"
	ctrdSocket   = memoryDir + "/containerd.sock"
	ctrdLog      = memoryDir + "/containerd.log"
	noProgram    = memoryDir + "/no-program"
	nodeConfig   = memoryDir + "/swarmdr.yaml"
)

// scratchDir may be on a disk. It hides the host's own data root, to which dockerd writes files for each overlay network,
// whatever its own data root is.
const (
	scratchDir = "/var/lib/docker"
	bindsDir   = scratchDir + "/binds"
)
