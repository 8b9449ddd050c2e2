package compose

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// container returns nil for services that run plugins or attachments.
func container(svc *api.Service) *api.ContainerSpec {
	if c, ok := svc.Spec.Task.Runtime.(*api.TaskSpec_Container); ok {
		return c.Container
	}
	return nil
}

// entry is the section of a service, with its key and its full name.
type entry struct {
	section
	key, name string
}

func (x *exporter) service(svc *api.Service, short string) {
	whole := svc.Spec.Annotations.Name
	if container(svc) == nil {
		x.omit("service "+whole, ErrNotContainer.Error())
		return
	}
	key := x.services.names.key(short)
	left := svc.Copy()
	spec := &left.Spec
	pop(&spec.Annotations.Name)
	workload.EditSpec(spec, func(s *workload.Service) {
		if _, held := s.Hold(); held {
			s.Unhold()
			x.note("service %s is held, and this file has its own spec. If you deploy the file, a task may start without its data: see swarmdr services", whole)
		}
	})
	if x.project.Stack != "" && x.project.Stack+"_"+key != whole {
		x.note("service %s: docker stack deploy calls it %s_%s", whole, x.project.Stack, key)
	}
	s := entry{x.services.open(key), key, whole}
	x.container(s, container(left))
	x.attachments(s, spec)
	if spec.Endpoint != nil {
		s.items("ports", ports(spec.Endpoint))
	}
	if log := spec.Task.LogDriver; log != nil {
		sub := s.open("logging")
		sub.text("driver", pop(&log.Name))
		x.mapping(sub, "options", "task/logDriver/options/*", key+"_logging", pop(&log.Options))
	}
	s.nonEmpty("deploy", x.deploy(s, container(left), spec))
	x.omit("service "+whole, unconverted.Fields(spec)...)
}

func (x *exporter) container(s entry, c *api.ContainerSpec) {
	s.text("image", pop(&c.Image))
	x.list(s.section, "entrypoint", "task/container/command", s.key, pop(&c.Command))
	x.list(s.section, "command", "task/container/args", s.key, pop(&c.Args))
	x.environment(s, pop(&c.Env))
	x.mapping(s.section, "labels", "task/container/labels/*", s.key+"_label", x.popLabels(&c.Labels))
	s.text("hostname", pop(&c.Hostname))
	s.text("working_dir", pop(&c.Dir))
	s.text("user", pop(&c.User))
	if on := pop(&c.Init); on != nil {
		s.add("init", literal(strconv.FormatBool(on.Value)))
	}
	s.flag("tty", pop(&c.TTY))
	s.flag("stdin_open", pop(&c.OpenStdin))
	s.flag("read_only", pop(&c.ReadOnly))
	s.text("stop_signal", pop(&c.StopSignal))
	s.duration("stop_grace_period", unconverted.PopDuration(&c.StopGracePeriod))
	x.healthcheck(s, c.Healthcheck)
	s.set("extra_hosts", popHosts(&c.Hosts))
	if dns := c.DNSConfig; dns != nil {
		s.set("dns", pop(&dns.Nameservers))
		s.set("dns_search", pop(&dns.Search))
	}
	x.mapping(s.section, "sysctls", "task/container/sysctls/*", s.key+"_sysctl", pop(&c.Sysctls))
	s.set("cap_add", pop(&c.CapabilityAdd))
	s.set("cap_drop", pop(&c.CapabilityDrop))
	s.nonEmpty("ulimits", ulimits(&c.Ulimits))
	s.text("isolation", isolation(pop(&c.Isolation)))
	if score := pop(&c.OomScoreAdj); score != 0 {
		x.requireVersion(13)
		number(s.section, "oom_score_adj", score)
	}
	x.credentialSpec(s.section, c)
	x.mounts(s.section, c.Mounts)
	x.references(s.section, c)
}

// environment exports the variables as a list. Unlike in a mapping, an entry
// without a value can be hidden completely, because it need not be a name.
func (x *exporter) environment(s entry, env []string) {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for i, entry := range env {
		name, value, found := strings.Cut(entry, "=")
		if !found {
			name = "number " + strconv.Itoa(i+1)
		}
		if found && isReplaced(name, env[i+1:]) {
			x.omit("service "+s.name, "task.container.env: "+name+" is set twice, and the last one counts")
			continue
		}
		if value == "" && !x.hides(envPath, "") {
			x.note("service %s: variable %s is empty: docker stack deploy gives it the value that it has in its own environment", s.name, name)
		}
		list.Content = append(list.Content, x.variableEntry(s.key, entry, name, found))
	}
	if len(list.Content) > 0 {
		s.add("environment", list)
	}
}

func (x *exporter) variableEntry(service, entry, name string, hasValue bool) *yaml.Node {
	switch {
	case !x.hides(envPath, ""):
		return text(entry)
	case hasValue:
		return scalar(escape(name) + "=" + x.variable(service, name))
	}
	return scalar(x.variable(service, "env "+name))
}

func isReplaced(name string, later []string) bool {
	return slices.ContainsFunc(later, func(entry string) bool {
		again, _, _ := strings.Cut(entry, "=")
		return again == name
	})
}

func (x *exporter) healthcheck(s entry, h *api.HealthConfig) {
	if h == nil {
		return
	}
	sub := s.open("healthcheck")
	x.list(sub, "test", "container/healthcheck/test", s.key+"_healthcheck", pop(&h.Test), "NONE", "CMD", "CMD-SHELL")
	sub.duration("interval", unconverted.PopDuration(&h.Interval))
	sub.duration("timeout", unconverted.PopDuration(&h.Timeout))
	positive(sub, "retries", pop(&h.Retries))
	sub.duration("start_period", unconverted.PopDuration(&h.StartPeriod))
	if interval := unconverted.PopDuration(&h.StartInterval); interval != nil {
		x.requireVersion(12)
		sub.duration("start_interval", interval)
	}
}

// popHosts converts lines of /etc/hosts, "IP NAME...", into "NAME...:IP".
func popHosts(lines *[]string) []string {
	var hosts, odd []string
	for _, line := range *lines {
		fields := strings.Fields(line)
		if len(fields) < 2 || strings.ContainsAny(strings.Join(fields[1:], ""), ":=") {
			odd = append(odd, line)
			continue
		}
		hosts = append(hosts, strings.Join(fields[1:], " ")+":"+fields[0])
	}
	*lines = odd
	return hosts
}

func ulimits(list *[]*api.ContainerSpec_Ulimit) section {
	limits := newSection()
	for _, u := range pop(list) {
		sub := limits.open(u.Name)
		number(sub, "soft", u.Soft)
		number(sub, "hard", u.Hard)
	}
	return limits
}

func isolation(i api.ContainerSpec_Isolation) string {
	return map[api.ContainerSpec_Isolation]string{
		api.ContainerIsolationProcess: "process",
		api.ContainerIsolationHyperV:  "hyperv",
	}[i]
}
