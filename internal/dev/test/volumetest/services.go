package volumetest

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// DeployOnChosenShare runs the service app on a share that all nodes see, and returns its directory, which has photos.
func (w *World) DeployOnChosenShare() (dir string) {
	share := w.TempDir()
	if out, err := exec.Command("bindfs", "-o", "subtype=glusterfs,fsname=server:/gv0", w.TempDir(), share).CombinedOutput(); err != nil {
		tier.Missing(w.T, "bindfs does not work: "+string(out))
	}
	w.Cleanup(func() { _ = syscall.Unmount(share, syscall.MNT_DETACH) })
	for _, n := range w.Nodes {
		n.Host.Config.Volumes.TaskBinds = true
	}
	dir = share + "/app"
	w.Write(dir, Photos)
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Share: []string{share}})
	w.Deploy("app", nil, BindAt(dir, "/data"))
	return dir
}

func (w *World) BuildImage(nodeID, name, id string) {
	require.NoError(w, w.Nodes[nodeID].TagImage(w.Context(), id, name))
}

// DeployImage creates a service with a task on a node.
func (w *World) DeployImage(service, image, nodeID string, constraints ...string) {
	w.Change(func() {
		w.Preferred = nodeID
		w.State.Services = append(w.State.Services, workload.Service{ID: service, Name: service, Replicas: 1, Image: image, Constraints: constraints})
	})
	w.Nodes[nodeID].RunImage(service, image)
}

// WantImageID takes "" for no image.
func (w *World) WantImageID(nodeID, name, want string) {
	w.Helper()
	var got string
	if image, _ := w.Nodes[nodeID].Image(w.Context(), name); image != nil {
		got = image.ID
	}
	if got != want {
		w.Errorf("%s has %q as %s, want %q", nodeID, got, name, want)
	}
}

func (w *World) AddService(name string) {
	w.Deploy(name, nil, VolumeAt(name, "/data"))
	w.Write(w.Nodes["n1"].VolumeDir(name), Files{"file": name})
}

func (w *World) Spec(name string) workload.Service {
	s, _ := find.First(w.State.Services, func(s workload.Service) bool { return s.Name == name })
	return s
}

func (w *World) WantAllReleased() {
	w.Helper()
	model := w.Open().Inventory.Model
	for _, s := range model.Services() {
		if hold, held := s.Hold(); held || model.Running()[s.ID] != s.Replicas {
			w.Errorf("service %s runs %d tasks, with the hold %+v", s.Name, model.Running()[s.ID], hold)
		}
	}
}

// SharedDirectory returns a directory with photos that all nodes see on a GlusterFS.
func (w *World) SharedDirectory() string { return w.MountedDirectory("glusterfs") }

// MountedDirectory imitates a type of file system with bindfs.
func (w *World) MountedDirectory(kind string) string {
	tier.NeedRoot(w.T)
	point := w.TempDir()
	if out, err := exec.Command("bindfs", "-o", "subtype="+kind+",fsname=server:/gv0", w.TempDir(), point).CombinedOutput(); err != nil {
		tier.Missing(w.T, fmt.Sprintf("bindfs does not work: %v: %s", err, out))
	}
	w.Cleanup(func() { _ = syscall.Unmount(point, syscall.MNT_DETACH) })
	for _, n := range w.Nodes {
		n.Host.Config.Volumes.BindPaths = append(n.Host.Config.Volumes.BindPaths, point)
	}
	w.Write(point+"/app", Photos)
	return point + "/app"
}

func (w *World) Confine(service, nodeID string) {
	w.Edit(service, func(s *workload.Service) { s.Constraints = []string{"node.hostname==" + nodeID} })
}

// DeployApp returns the volume of a service on n1 that has one backup.
func (w *World) DeployApp(more ...string) string {
	w.Deploy("app", Labels(append(more, "=true")...), VolumeAt("uploads", "/up"))
	dir := w.Nodes["n1"].VolumeDir("uploads")
	w.Write(dir, Photos)
	w.BackUp("")
	return dir
}

// Labels takes SUFFIX=VALUE for each label, after swarmdr.backup.
func Labels(all ...string) map[string]string {
	m := map[string]string{}
	for _, label := range all {
		suffix, value, _ := strings.Cut(label, "=")
		m[workload.BackupLabel+suffix] = value
	}
	return m
}

func DumpLabels(more ...string) map[string]string {
	return Labels(append(more, ".dump=: SECRET; cat db/rows", ".restore=: SECRET; cat >db/rows")...)
}

func VolumeAt(name, target string) workload.Mount {
	return workload.Mount{Type: workload.Volume, Source: name, Target: target}
}

func BindAt(path, target string) workload.Mount {
	return workload.Mount{Type: workload.Bind, Source: path, Target: target}
}

func (w *World) Deploy(name string, labels map[string]string, mounts ...workload.Mount) {
	w.Change(func() {
		w.State.Services = append(w.State.Services, workload.Service{ID: name, Name: name, Labels: labels, Replicas: 1, Mounts: mounts})
	})
}

func (w *World) Edit(name string, edit func(*workload.Service)) {
	_ = w.EditService(w.Context(), name, edit)
}

func (w *World) Scale(name string, replicas int) {
	w.Edit(name, func(s *workload.Service) { s.Replicas = replicas })
}

func (w *World) RemoveService(name string) {
	w.Change(func() {
		w.State.Services = slices.DeleteFunc(w.State.Services, func(s workload.Service) bool { return s.Name == name })
	})
}

// Restart replaces the tasks of a service, on a node if they may run there.
func (w *World) Restart(name, nodeID string) {
	w.Change(func() {
		w.Preferred = nodeID
		for i, t := range w.State.Tasks {
			if t.ServiceID == name {
				w.State.Tasks[i].State = "shutdown"
			}
		}
	})
}
