package sandbox

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// OnThread runs f on its own thread. The thread ends afterwards, and with it the namespaces that f has entered. It
// never uses the main thread, which cannot end and which /proc/self describes.
func OnThread(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() != unix.Getpid() {
			done <- f() // never unlocked: the thread ends with the goroutine
			return
		}
		done <- OnThread(f)
		runtime.UnlockOSThread()
	}()
	return <-done
}
