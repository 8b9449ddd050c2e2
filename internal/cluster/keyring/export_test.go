package keyring

// ErrKeyUnchanged lets tests identify a rotation that had no effect.
var ErrKeyUnchanged = errKeyUnchanged
