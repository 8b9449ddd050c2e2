package tier

import (
	"flag"
	"os"
	"sync"
)

var disableCache sync.Once

// DisableCache keeps go test from caching the result of this package. Call it if the result depends on something that
// the cache cannot see, such as a program that a child process compiles. It also works in TestMain.
//
// go test caches a result only together with the log of the files and variables that the tests have read.
func DisableCache() {
	disableCache.Do(func() {
		if !flag.Parsed() {
			flag.Parse()
		}
		if log := flag.Lookup("test.testlogfile"); log != nil {
			_ = os.Remove(log.Value.String()) // before the first test, it does not exist yet
			_ = log.Value.Set("")
		}
	})
}
