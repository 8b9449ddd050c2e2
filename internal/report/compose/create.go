package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"
)

// words is a command line that is being built. Its words are quoted for a shell.
type words []string

func (w *words) option(flag, value string) {
	if value != "" {
		*w = append(*w, flag, quote(value))
	}
}

func (w *words) flag(flag string, on bool) {
	if on {
		*w = append(*w, flag)
	}
}

// pairs adds the map that has this path in its object. The shell replaces the variable of a hidden value.
func (x *exporter) pairs(w *words, flag, path, owner string, values map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if x.hides(path, name) {
			*w = append(*w, flag, quote(name+"=")+`"`+x.variable(owner, name)+`"`)
		} else {
			w.option(flag, name+"="+values[name])
		}
	}
}

func (w *words) String() string { return strings.Join(*w, " ") }

func quote(word string) string {
	if word == "" || strings.ContainsFunc(word, isUnsafe) {
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return word
}

func isUnsafe(r rune) bool { return !isWord(r) && !strings.ContainsRune("-./:=,@%+", r) }

func isWord(r rune) bool {
	isDigit := '0' <= r && r <= '9'
	isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
	return r == '_' || isDigit || isLetter
}

func deployCommand(stack string) string {
	return (&words{"docker", "stack", "deploy", "-c", FileName, quote(cmp.Or(stack, "STACK"))}).String()
}

// createNetwork returns the command that creates a network outside of the stack.
// It supports more than Compose does.
func (x *exporter) createNetwork(key string, n *api.NetworkSpec) string {
	w := &words{"docker", "network", "create", "--scope", "swarm"}
	driver := n.DriverConfig
	if driver == nil {
		driver = &api.Driver{Name: "overlay"}
	}
	w.option("--driver", driver.Name)
	x.pairs(w, "--opt", networkOptionsPath, "network_"+key, driver.Options)
	w.flag("--attachable", n.Attachable)
	w.flag("--internal", n.Internal)
	w.flag("--ipv6", n.Ipv6Enabled)
	w.flag("--ingress", n.Ingress)
	if from, ok := n.ConfigFrom.(*api.NetworkSpec_Network); ok {
		w.option("--config-from", from.Network)
	}
	if n.IPAM != nil {
		x.ipamFlags(w, key, n.IPAM)
	}
	x.pairs(w, "--label", labelsPath, "network_"+key+"_label", n.Annotations.Labels)
	*w = append(*w, quote(n.Annotations.Name))
	return w.String()
}

func (x *exporter) ipamFlags(w *words, key string, o *api.IPAMOptions) {
	for _, c := range o.Configs {
		w.option("--subnet", c.Subnet)
		w.option("--ip-range", c.Range)
		w.option("--gateway", c.Gateway)
		x.pairs(w, "--aux-address", "ipam/configs/reserved/*", "network_"+key+"_address", c.Reserved)
	}
	if o.Driver == nil {
		return
	}
	w.option("--ipam-driver", o.Driver.Name)
	options := map[string]string{}
	for name := range o.Driver.Options {
		options[name] = "VALUE" // even on request, because notes are printed
	}
	x.pairs(w, "--ipam-opt", "ipam/driver/options/*", "network_"+key+"_ipam", options)
}

// createObject returns the command that creates a secret or config which does
// not belong to the stack, or whose content was not exported.
func (x *exporter) createObject(key string, o object, file string) string {
	w := &words{"docker", o.kind, "create"}
	x.pairs(w, "--label", labelsPath, o.kind+"_"+key+"_label", o.notes.Labels)
	if o.templating != nil {
		w.option("--template-driver", o.templating.Name)
	}
	if o.driver != nil {
		w.option("--driver", o.driver.Name)
		*w = append(*w, quote(o.notes.Name))
		return w.String()
	}
	*w = append(*w, quote(o.notes.Name), quote(file))
	return w.String()
}
