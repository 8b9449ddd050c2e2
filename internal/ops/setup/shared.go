package setup

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Share returns the part of a configuration that holds for every manager, with the
// files that it names. Neither the unlock key nor an identity is among them.
func Share(configuration []byte, signers []string) (rpc.Settings, error) {
	doc, err := parseDocument(configuration)
	if err != nil {
		return rpc.Settings{}, err
	}
	root := doc.root()
	s := rpc.Settings{
		Files:        map[string][]byte{},
		KeyProtected: config.IsCredential(get(root, "unlock_key_file").Value) || len(get(root, "unlock_key_command").Content) > 0,
	}
	removeHostFields(root)
	addSigners(root, signers)
	for _, f := range fileFields(root) {
		if s.Files[f.path.Value], err = textfile.Read(f.path.Value); err != nil {
			return rpc.Settings{}, fmt.Errorf("share settings: %w", err)
		}
	}
	s.Config, err = doc.text()
	return s, err
}

// removeHostFields removes what holds for one host alone. So do drills: they need the
// identity.
func removeHostFields(root *yaml.Node) {
	for _, path := range []string{"host", "swarm_dir", "state_dir", "engine", "unlock_key_file", "unlock_key_command", "drill", "agent.socket", "spool.dir"} {
		remove(root, path)
	}
	schedules, heartbeats := get(root, "schedules"), get(root, "notify.heartbeats")
	drills := map[string]bool{}
	for _, s := range schedules.Content {
		drills[get(s, "name").Value] = slices.Index(values(get(s, "run")), "drill") == 0
	}
	schedules.Content = slices.DeleteFunc(schedules.Content, func(s *yaml.Node) bool { return drills[get(s, "name").Value] })
	heartbeats.Content = slices.DeleteFunc(heartbeats.Content, func(h *yaml.Node) bool { return drills[get(h, "schedule").Value] })
}

func addSigners(root *yaml.Node, signers []string) {
	for _, signer := range signers {
		switch list := get(root, "trusted_signers"); {
		case len(list.Content) == 0:
			set(root, "trusted_signers", sequence([]string{signer}))
		case !slices.Contains(values(list), signer):
			list.Content = append(list.Content, scalar(signer))
		}
	}
}

// fileField is a field that names a file, and the name that a copy of it gets.
type fileField struct {
	path *yaml.Node
	name string
}

const credentialsName = "s3-credentials"

// fileFields leaves out credentials of systemd: each host has its own.
func fileFields(root *yaml.Node) []fileField {
	all := []fileField{{get(root, "notify.urls_file"), "notify-urls"}}
	for i, store := range get(root, "stores").Content {
		all = append(all, fileField{get(store, "credentials_file"), numbered(credentialsName, i)}, fileField{get(store, "ca_file"), numbered("s3-ca", i)})
	}
	for i, heartbeat := range get(root, "notify.heartbeats").Content {
		all = append(all, fileField{get(heartbeat, "url_file"), numbered("heartbeat-url", i)})
	}
	return slices.DeleteFunc(all, func(f fileField) bool { return f.path.Value == "" || config.IsCredential(f.path.Value) })
}

func numbered(name string, i int) string {
	if i == 0 {
		return name
	}
	return fmt.Sprintf("%s-%d", name, i+1)
}
