package compose

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// exporter holds the state of one export.
type exporter struct {
	swarm     Swarm
	namespace string // name of the stack, empty for a service without one
	reveal    bool
	project   *Project
	minor     int // minor version of Compose
	err       error

	services, networks, volumes, secrets, configs shelf
	variables                                     names
}

func newExporter(s Swarm, namespace string, reveal bool) *exporter {
	return &exporter{
		swarm: s, namespace: namespace, reveal: reveal, project: &Project{}, minor: 9,
		services: newShelf(), networks: newShelf(), volumes: newShelf(), secrets: newShelf(), configs: newShelf(),
		variables: names{},
	}
}

// shelf is a top-level section with the keys of its entries.
type shelf struct {
	section
	names names
	keys  map[string]string
}

func newShelf() shelf { return shelf{newSection(), names{}, map[string]string{}} }

// keyOf returns the key of the object with this ID. known is false if the key is
// new.
func (s *shelf) keyOf(id, wanted string) (key string, known bool) {
	key, known = s.keys[id]
	if !known {
		key = s.names.key(wanted)
		s.keys[id] = key
	}
	return key, known
}

// requireVersion raises the version of the file to at least 3.minor.
func (x *exporter) requireVersion(minor int) { x.minor = max(x.minor, minor) }

func (x *exporter) note(format string, args ...any) {
	x.project.Notes = append(x.project.Notes, sanitize.Text(fmt.Sprintf(format, args...)))
}

// omit lists parts of an object that were not exported.
func (x *exporter) omit(what string, paths ...string) {
	for _, path := range paths {
		line := what + ": " + path
		if reason := reasons()[path]; reason != "" {
			line += " (" + reason + ")"
		}
		x.project.NotExported = append(x.project.NotExported, sanitize.Text(line))
	}
}

// reasons explains why some fields are not exported.
func reasons() map[string]string {
	return map[string]string{
		"task.placement.platforms":                  "docker stack deploy asks the registry for them",
		"task.force_update":                         "a counter",
		"task.container.pull_options.registry_auth": "docker stack deploy --with-registry-auth sets it again",
		"replicated_job.max_concurrent":             "Compose makes it the number of completions",
	}
}

// Paths for raftlog.IsSecret.
const (
	envPath            = "task/container/env"
	labelsPath         = "spec/annotations/labels/*"
	networkOptionsPath = "spec/driverConfig/options/*"
)

// hides takes the arguments of raftlog.IsSecret.
func (x *exporter) hides(path, key string) bool { return !x.reveal && raftlog.IsSecret(path, key) }

// value returns a variable in place of a hidden value.
func (x *exporter) value(path, owner, name, value string) *yaml.Node {
	if x.hides(path, name) {
		return scalar(x.variable(owner, name))
	}
	return text(value)
}

// variable returns a reference that docker stack deploy replaces. If the
// environment lacks the variable, docker reports an error.
func (x *exporter) variable(owner, name string) string {
	v := x.variables.variable(owner, name)
	x.project.Variables = append(x.project.Variables, v)
	return "${" + v + "?its value was not exported}"
}

// mapping adds the map that has this path in its object.
func (x *exporter) mapping(s section, key, path, owner string, values map[string]string) {
	sub := newSection()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		sub.add(name, x.value(path, owner, name, values[name]))
	}
	s.nonEmpty(key, sub)
}

// list adds the list that has this path in its object. It hides no first item that is one of Docker's keywords.
func (x *exporter) list(s section, key, path, owner string, items []string, keywords ...string) {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for i, item := range items {
		if i == 0 && slices.Contains(keywords, item) {
			list.Content = append(list.Content, text(item))
			continue
		}
		list.Content = append(list.Content, x.value(path, owner, key+"_"+strconv.Itoa(i+1), item))
	}
	if len(items) > 0 {
		s.add(key, list)
	}
}

// header returns the comment at the top of the file.
func (x *exporter) header(what string) string {
	lines := []string{"# " + sanitize.Text(what) + ", exported by swarmdr. To deploy it:", "#   " + sanitize.Text(deployCommand(x.project.Stack))}
	lines = append(lines, fmt.Sprintf("# It needs a docker command that reads Compose version 3.%d.", x.minor))
	lines = append(lines, paragraph("Needed in the environment:", x.project.Variables)...)
	lines = append(lines, paragraph("Not exported, because Compose cannot express it:", x.project.NotExported)...)
	lines = append(lines, paragraph("Before you deploy:", x.project.Notes)...)
	return strings.Join(lines, "\n") + "\n\n"
}

func paragraph(title string, lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	out := []string{"#", "# " + title}
	for _, line := range lines {
		out = append(out, "#   "+line)
	}
	return out
}
