package health

import (
	"sync"
	"time"
)

// Cache shares one result among callers for a short time. The zero value is empty. It is safe
// for concurrent use.
type Cache[T any] struct {
	mu    sync.Mutex
	at    time.Time
	value T
	err   error
}

// Get calls load unless the last result, error included, is younger than maxAge.
func (c *Cache[T]) Get(maxAge time.Duration, load func() (T, error)) (T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at.IsZero() || time.Since(c.at) >= maxAge {
		c.value, c.err = load()
		c.at = time.Now()
	}
	return c.value, c.err
}
