package unlock

var ErrKeyExposed = errKeyExposed
