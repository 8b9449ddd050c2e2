package volumes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Grant decides which requests a manager signs for one operation of a node. It is safe for concurrent use.
type Grant struct {
	// Read is the only repository of a restore, which writes nothing. If it is empty, the node uses its own repositories.
	Read string
	// Cluster and Hostname lead to those. Taken are repositories of other nodes, because a node chooses its own host name.
	Cluster, Hostname string
	Taken             []string
	// Writes allows any upload, and the deletion of restic's locks. Without it, a node can only mark its repository as damaged.
	Writes bool
	// Prunes allows any deletion.
	Prunes bool

	mutex sync.Mutex
	// keyID is that of the first request. A node has one, and must not try out those of other nodes.
	keyID string
}

// ErrNotGranted means that a node has asked for more than its operation needs.
var ErrNotGranted = errors.New("the operation does not need that")

var (
	// ownRepository splits what follows HostPrefix into the KeyID, the generation and the rest.
	ownRepository = regexp.MustCompile(`^([0-9a-f]{16})([0-9a-f]{0,8})(/.*)$`)
	isObject      = regexp.MustCompile(`^/(config|config\.damaged|config\.unrepaired|(data/[0-9a-f]{2}|index|keys|locks|snapshots)/[0-9a-f]{64})$`).MatchString
	isListable    = regexp.MustCompile(`^/(config|config\.damaged|(data|index|keys|locks|snapshots)/[0-9a-f/]*)?$`).MatchString
)

// Check returns ErrNotGranted unless the operation needs the request. It asks the store only about the deletion of a key.
func (g *Grant) Check(ctx context.Context, store snapshot.Store, r s3.Request) error {
	repository, name, isAllowed := g.split(r.Name)
	if isAllowed && g.allows(ctx, store, repository, r.Method, name) {
		return nil
	}
	return fmt.Errorf("%.20q of %.200q: %w", r.Method, r.Name, ErrNotGranted)
}

// split returns the repository of a name, and the name inside it.
func (g *Grant) split(whole string) (repository, name string, isAllowed bool) {
	if g.Read != "" {
		name, isAllowed = strings.CutPrefix(whole, g.Read)
		return g.Read, name, isAllowed
	}
	prefix := HostPrefix(g.Cluster, g.Hostname)
	rest, isOfHost := strings.CutPrefix(whole, prefix)
	parts := ownRepository.FindStringSubmatch(rest)
	if !isOfHost || parts == nil {
		return "", "", false
	}
	isTaken := slices.ContainsFunc(g.Taken, func(other string) bool { return strings.HasPrefix(other, prefix+parts[1]) })

	g.mutex.Lock()
	defer g.mutex.Unlock()
	if g.keyID == "" {
		g.keyID = parts[1]
	}
	return prefix + parts[1] + parts[2], parts[3], parts[1] == g.keyID && !isTaken
}

func (g *Grant) allows(ctx context.Context, store snapshot.Store, repository, method, name string) bool {
	switch {
	case method == s3.MethodList:
		return isListable(name)
	case !isObject(name):
		return false
	case method == http.MethodGet, method == http.MethodHead:
		return true
	case g.Read != "":
		return false
	case method == http.MethodPut:
		return g.Writes || name == damagedMarker
	case method != http.MethodDelete, !g.Writes:
		return false
	case g.Prunes, strings.HasPrefix(name, "/locks/"):
		return true
	}
	return strings.HasPrefix(name, keysDir) && isUncreated(ctx, store, repository)
}

// isUncreated reports whether a repository has no config. An interrupted creation leaves only a key, which is in the way.
func isUncreated(ctx context.Context, store snapshot.Store, repository string) bool {
	top, err := list(ctx, store, repository+configObject)
	return err == nil && len(top) == 0
}
