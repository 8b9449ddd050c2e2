package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// keyTimeout is how long a backup waits for an unlock key that decrypts the node key. The swarm
// publishes a new key up to 2 s before each manager starts to use it.
const (
	keyTimeout  = 4 * time.Second
	keyInterval = 100 * time.Millisecond
)

// awaitKey waits until the unlock key decrypts the node key in the directory. It rereads the unlock
// key if the swarm may have rotated it.
func (o *BackupOptions) awaitKey(ctx context.Context) error {
	_, err := OpenNodeKey(os.DirFS(o.Dir), o.Key)
	if !o.keyChanged(err) {
		return err
	}
	o.Progress("wait for the unlock key that decrypts " + o.Dir)
	for begin := time.Now(); o.keyChanged(err) && time.Since(begin) < keyTimeout; {
		if err := o.readKey(ctx); err != nil {
			return err
		}
		if err := await.Sleep(ctx, keyInterval); err != nil {
			return err
		}
		_, err = OpenNodeKey(os.DirFS(o.Dir), o.Key)
	}
	return err
}

// keyChanged reports whether a rotated key may explain err and a new one can be
// read.
func (o *BackupOptions) keyChanged(err error) bool {
	return o.ReadKey != nil && errors.Is(err, unlock.ErrWrongKey)
}

func (o *BackupOptions) readKey(ctx context.Context) error {
	key, err := o.ReadKey(ctx)
	if err != nil {
		return fmt.Errorf("read the unlock key again: %w", err)
	}
	o.Key = key
	return nil
}
