package raftlog

// Deprecated: Use [Repair].
func Mend(dir string) error { return Repair(dir) }

// Deprecated: Use [Log.Unencrypted].
func (l *Log) Clear() bool { return l.Unencrypted() }
