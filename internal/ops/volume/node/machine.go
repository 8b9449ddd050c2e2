package node

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// identifyMachine returns a digest that survives reboots, but differs in a copy of this host. A cloned VM or disk has
// other hardware, and copied files have other inodes. It returns "" if it cannot tell.
func (w *worker) identifyMachine(ctx context.Context) string {
	status, err := w.Engine.Status(ctx)
	if err != nil {
		return ""
	}
	return MachineOf(status.DataRoot)
}

// MachineOf returns the Result.Machine of this host, and needs no dockerd.
func MachineOf(dataRoot string) string {
	var root unix.Stat_t
	if unix.Stat(dataRoot, &root) != nil {
		return ""
	}
	// Most machines have only one of these files.
	uuid, _ := os.ReadFile("/sys/class/dmi/id/product_uuid")
	serial, _ := os.ReadFile("/sys/firmware/devicetree/base/serial-number")
	return digest(fmt.Sprintln(uuid, serial, root.Ino, birthTime(dataRoot)))
}
