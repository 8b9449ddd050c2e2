package mounts

import "slices"

// RecycleBins are the names of the directories at the top of a share to which its server moves deleted files.
var RecycleBins = []string{
	"#recycle",     // Synology
	"@Recycle",     // QNAP
	".recycle",     // Samba, as in TrueNAS and OpenMediaVault
	".Recycle.Bin", // Unraid
	"$RECYCLE.BIN", // Windows
}

var snapshotDirectories = []string{
	"#snapshot",                 // Synology
	"@Recently-Snapshot",        // QNAP
	".zfs",                      // ZFS
	".snapshot",                 // NetApp
	"~snapshot",                 // NetApp over SMB
	".snapshots",                // Samba and Snapper
	"System Volume Information", // Windows
}

// NASDirectories are the names of the recycle bins and the directories of snapshots that a file server keeps at the top of a share.
var NASDirectories = slices.Concat(RecycleBins, snapshotDirectories)

// IsNASDirectory reports whether a name is one of NASDirectories.
func IsNASDirectory(name string) bool { return slices.Contains(NASDirectories, name) }
