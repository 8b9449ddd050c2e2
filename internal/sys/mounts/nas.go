package mounts

import "slices"

// NASDirectories are the names of the recycle bins and the directories of snapshots that a file server keeps at the top of a share.
var NASDirectories = []string{
	"#recycle", "#snapshot", // Synology
	"@Recycle", "@Recently-Snapshot", // QNAP
	".recycle",     // Samba, as in TrueNAS and OpenMediaVault
	".Recycle.Bin", // Unraid
	".zfs",
	".snapshot", "~snapshot", // NetApp
	".snapshots",                                // Snapper
	"$RECYCLE.BIN", "System Volume Information", // Windows
}

// IsNASDirectory reports whether a name is one of NASDirectories.
func IsNASDirectory(name string) bool { return slices.Contains(NASDirectories, name) }
