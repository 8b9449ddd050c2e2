// Package compose writes services of a swarm as a Compose file for `docker stack
// deploy`, with their networks, volumes, secrets and configs. It works on
// objects decoded from the log and does no I/O.
//
// Fields that Compose does not support are listed, never dropped silently.
// The values that [raftlog.IsSecret] names are exported only on request.
// Otherwise a variable replaces them, which docker stack deploy reads from its
// environment, and secrets and configs are external.
//
// The file has version 3.9, which Docker 20.10 and all later versions read, or a
// later one if it needs newer features. Older versions of Docker then refuse the
// file instead of ignoring something.
package compose

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"go.yaml.in/yaml/v3"
)

var (
	// ErrNotFound is returned by Stack and Service if the swarm has no such stack
	// or service.
	ErrNotFound = errors.New("not in the swarm")
	// ErrNotContainer is returned by Service for a service without containers.
	ErrNotContainer = errors.New("runs no containers")
	// ErrName is returned for a secret or config whose name cannot be a file name.
	ErrName = errors.New("name is not a valid file name")
)

// Labels that docker stack deploy adds itself, so that the file does not need
// them.
const (
	stackLabel = "com.docker.stack.namespace"
	imageLabel = "com.docker.stack.image"
)

// FileName is the file name for Project.YAML. The paths of Project.Files are
// relative to it.
const FileName = "compose.yaml"

// Swarm has the objects of a swarm. The export does not change them.
type Swarm struct {
	Services []*api.Service
	Networks []*api.Network
	Secrets  []*api.Secret
	Configs  []*api.Config
}

// Project is an exported stack or service.
type Project struct {
	// Stack is the name for deploying it; empty if any name will do.
	Stack string
	// YAML is the Compose file. It contains values only on request.
	YAML []byte
	// Files are the secrets and configs, only on request.
	Files []File
	// Variables are the environment variables that the deployment and the commands in Notes need.
	Variables []string
	// NotExported names fields that Compose does not support, as in swarmkit's
	// specs.proto.
	NotExported []string
	// Notes are things to know before the deployment.
	Notes []string
}

// File is the content of a secret or config. Printing it shows only the path.
type File struct {
	Path string
	Data []byte
}

// String returns the path.
func (f File) String() string { return f.Path }

// GoString returns the path.
func (f File) GoString() string { return f.String() }

// Stack exports the services of a stack and the objects they use. It exports
// values only if reveal is true.
func Stack(s Swarm, name string, reveal bool) (*Project, error) {
	services := slices.DeleteFunc(slices.Clone(s.Services), func(svc *api.Service) bool {
		return svc.Spec.Annotations.Labels[stackLabel] != name
	})
	if name == "" || len(services) == 0 {
		return nil, fmt.Errorf("stack %q: %w", name, ErrNotFound)
	}
	slices.SortFunc(services, func(a, b *api.Service) int {
		return cmp.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name)
	})
	x := newExporter(s, name, reveal)
	x.project.Stack = name
	x.ownObjects()
	for _, svc := range services {
		x.service(svc, x.shortName(svc.Spec.Annotations.Name))
	}
	x.noteUnused()
	return x.finish("Stack " + name)
}

// Service exports one service, given by its name or ID, and the objects it uses.
// A service of a stack remains a part of that stack. Docker makes any other
// service a part of a new stack.
func Service(s Swarm, nameOrID string, reveal bool) (*Project, error) {
	i := slices.IndexFunc(s.Services, func(svc *api.Service) bool {
		return svc.Spec.Annotations.Name == nameOrID || svc.ID == nameOrID
	})
	if i < 0 {
		return nil, fmt.Errorf("service %q: %w", nameOrID, ErrNotFound)
	}
	svc := s.Services[i]
	name := svc.Spec.Annotations.Name
	if container(svc) == nil {
		return nil, fmt.Errorf("service %q: %w", name, ErrNotContainer)
	}
	x := newExporter(s, svc.Spec.Annotations.Labels[stackLabel], reveal)
	if x.namespace != "" {
		x.project.Stack = x.namespace
		x.service(svc, x.shortName(name))
		return x.finish("Service " + name + " of stack " + x.namespace)
	}
	stack, short, found := strings.Cut(name, "_")
	if !found || stack == "" || short == "" {
		stack = ""
		short = name
	}
	x.project.Stack = stack
	x.note("service %s belongs to no stack: docker stack deploy calls it STACK_%s and gives it labels and an alias of the stack", name, short)
	x.service(svc, short)
	return x.finish("Service " + name)
}

func (x *exporter) shortName(name string) string {
	short, found := strings.CutPrefix(name, x.namespace+"_")
	if !found || short == "" || x.namespace == "" {
		return name
	}
	return short
}

// isScoped reports whether docker stack deploy creates this name from that key.
func (x *exporter) isScoped(key, name string) bool {
	return x.namespace != "" && name == x.namespace+"_"+key
}

// isOwn reports whether an object with these labels belongs to the stack.
func (x *exporter) isOwn(labels map[string]string) bool {
	return x.namespace != "" && labels[stackLabel] == x.namespace
}

// popLabels skips labels that docker stack deploy would overwrite with other values.
func (x *exporter) popLabels(p *map[string]string) map[string]string {
	labels := pop(p)
	if stack, ok := labels[stackLabel]; ok {
		delete(labels, stackLabel)
		if stack != x.namespace {
			*p = map[string]string{stackLabel: stack}
		}
	}
	return labels
}

func (x *exporter) finish(what string) (*Project, error) {
	if x.err != nil {
		return nil, x.err
	}
	file := newSection()
	file.text("version", fmt.Sprintf("3.%d", x.minor))
	file.add("services", x.services.Node)
	file.nonEmpty("networks", x.networks.section)
	file.nonEmpty("volumes", x.volumes.section)
	file.nonEmpty("secrets", x.secrets.section)
	file.nonEmpty("configs", x.configs.section)
	text := bytes.NewBufferString(x.header(what))
	enc := yaml.NewEncoder(text)
	enc.SetIndent(2)
	if err := errors.Join(enc.Encode(file.Node), enc.Close()); err != nil {
		return nil, fmt.Errorf("encode compose file: %v", err)
	}
	x.project.YAML = text.Bytes()
	return x.project, nil
}
