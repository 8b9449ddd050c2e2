package dockerd

import (
	"context"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
)

// agentUnit runs swarmdr's agent, whose first check starts dockerd through docker.socket.
const agentUnit = "swarmdr.service"

// Boot is what keeps systemd from starting dockerd at the next boot. It is zero if nothing is known to.
type Boot struct {
	// Masked and Disabled are the state of the service. Disabled also means that no other unit starts it.
	Masked, Disabled bool
	// OnRequest means that the socket of the disabled service will listen, but that no agent will use it.
	OnRequest bool
}

// unitReader returns the properties of a unit, or nil if they cannot be read.
type unitReader func(name string) map[string]any

func newUnitReader(ctx context.Context, conn *dbus.Conn) unitReader {
	return func(name string) map[string]any {
		properties, _ := conn.GetUnitPropertiesContext(ctx, name)
		return properties
	}
}

// boot reads no further unit for a service that is enabled.
func (read unitReader) boot(service, socket string, properties map[string]any) Boot {
	if properties["UnitFileState"] == "masked" {
		return Boot{Masked: true}
	}
	if read.mayStart(properties, service, socket) {
		return Boot{}
	}
	if !read.mayStart(read(socket), service, socket) {
		return Boot{Disabled: true}
	}
	if !read.mayStart(read(agentUnit), agentUnit) {
		return Boot{Disabled: true, OnRequest: true}
	}
	return Boot{}
}

// mayStart reports whether a unit may start at boot, other than through the ignored units. The first of those is the one in question.
func (read unitReader) mayStart(properties map[string]any, ignored ...string) bool {
	if properties["LoadState"] == "not-found" || properties["UnitFileState"] == "masked" {
		return false
	}
	id, _ := properties["Id"].(string)
	state := properties["UnitFileState"]
	isJob := state == "static" && strings.HasSuffix(id, ".service") && id != ignored[0] // only another unit starts it
	// Any other static, linked or generated unit is managed by other means than `systemctl enable`.
	if state != "disabled" && state != "enabled-runtime" && !isJob {
		return true
	}
	// "disabled" ignores the dependencies of other units, and a vendor's links in /usr.
	for _, dependency := range []string{"WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy", "OnSuccessOf"} {
		names, _ := properties[dependency].([]string)
		for _, name := range names {
			isRuntimeLink := state == "enabled-runtime" && dependency == "WantedBy" && strings.HasSuffix(name, ".target") // it is below /run
			isJobTimer := strings.HasSuffix(name, ".timer") && id != ignored[0]                                           // dockerd's own timer delays its start at boot
			if isRuntimeLink || isJobTimer || slices.Contains(ignored, name) {
				continue
			}
			if read.mayStart(read(name), append(ignored, name)...) {
				return true
			}
		}
	}
	return false
}
