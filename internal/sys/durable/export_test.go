package durable

// For file systems without O_TMPFILE.
var (
	CreateNamed = createNamed
	Unlinked    = unlinked
)
