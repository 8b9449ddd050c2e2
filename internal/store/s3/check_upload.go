package s3

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func (c *check) multipart() bool {
	u := c.unlocked.newUpload(c.ctx, c.key("parts"))
	u.buf = bytes.Clone(c.data)
	if err := u.putAsOnePart(); err != nil {
		c.fail("multipart", plain(err).Error(), err, "multipart uploads")
		return false
	}
	c.r.OK("multipart", "an object was stored in parts")
	return true
}

func (c *check) checksum() bool {
	f := c.s.features()
	switch {
	case !c.s.checksums():
		c.r.Warn("checksum", "switched off", "remove the store's checksum setting, so that swarmdr detects what the server accepts")
	case f.Single.NoChecksum:
		c.r.WarnHandled("checksum", "the server rejects SHA-256", withoutChecksum)
	case f.Multipart.NoChecksum:
		c.r.WarnHandled("checksum", "the server rejects SHA-256 on the parts of an upload", withoutChecksum)
	default:
		c.wrongChecksum()
	}
	return true
}

// wrongChecksum sends a wrong checksum to a server that has accepted right ones.
func (c *check) wrongChecksum() {
	u := c.s.testUpload(c.ctx, c.key("sum"), c.s.features())
	defer u.release()
	err := u.create()
	if err == nil {
		_, err = u.put(1, sha256.Sum256([]byte("something else")))
	}
	switch {
	case err == nil:
		c.r.WarnHandled("checksum", "the server accepted a body with a wrong checksum", "each backup is read back and compared")
	case u.id == "" || status(err) == 0:
		c.fail("checksum", plain(err).Error(), err, "multipart uploads")
	default:
		c.r.OK("checksum", "SHA-256; a body with a wrong checksum is rejected")
	}
	if err := u.abort(); err != nil {
		c.r.Warn("abort", plain(err).Error(), "allow AbortMultipartUpload, and let a lifecycle rule remove unfinished uploads")
	}
}

func (c *check) conditions() bool {
	f := c.s.features()
	c.condition("conditional put", f.Single.Condition)
	c.condition("conditional upload", f.Multipart.Condition)
	return true
}

func (c *check) condition(name string, found condition) {
	switch found {
	case enforced:
		c.r.OK(name, "If-None-Match rejects a name that already exists")
	case rejected:
		c.r.WarnHandled(name, "the server rejects If-None-Match", withoutCondition)
	default:
		c.r.WarnHandled(name, "the server ignores If-None-Match", withoutCondition)
	}
}

func (c *check) lock() bool {
	if c.s.o.LockMode == "" {
		return true
	}
	on, err := c.s.lockEnabled(c.ctx)
	switch {
	case err != nil:
		c.r.Fail("lock", plain(err).Error(), "allow GetBucketObjectLockConfiguration")
	case !on:
		c.r.Fail("lock", snapshot.ErrNoLock.Error(), "create a bucket with object lock, or remove lock_mode")
	default:
		c.tryLock()
	}
	return true
}

// tryLock deletes a locked version during and after its lock.
func (c *check) tryLock() {
	locking := *c.s
	locking.o.LockFor = checkLock
	if err := locking.Put(c.ctx, c.name+"/locked", c.write); err != nil {
		c.r.Fail("lock", err.Error(), "allow PutObjectRetention")
		return
	}
	info, err := c.s.core.StatObject(c.ctx, c.s.o.Bucket, c.key("locked"), minio.StatObjectOptions{})
	if err != nil || info.VersionID == "" {
		c.r.Fail("lock", fmt.Sprintf("the locked object has no version: %v", err), "create a bucket with object lock")
		return
	}
	until, err := c.s.LockedUntil(c.ctx, c.name+"/locked")
	if err != nil || until.IsZero() {
		c.r.Fail("lock", fmt.Sprintf("the object is not locked: %v", err), "allow GetObjectRetention")
		return
	}
	early := c.removeVersion("locked", info.VersionID)
	if early == nil {
		c.r.Fail("lock", "a locked object was deleted", "do not rely on this server's locks")
		return
	}
	if err := await.Sleep(c.ctx, time.Until(until)+time.Second); err != nil {
		c.r.Fail("lock", err.Error(), "")
		return
	}
	if c.s.o.LockFor == 0 {
		c.r.Warn("lock", "nothing is locked, because the store has lock_mode but no lock_for", "set lock_for, such as 30d; the bucket supports locks")
		return
	}
	c.r.OK("lock", fmt.Sprintf("%s; delete of a locked version: %v", c.s.o.LockMode, plain(early)))
}

func (c *check) removeVersion(name, version string) error {
	return c.s.core.RemoveObject(c.ctx, c.s.o.Bucket, c.key(name), minio.RemoveObjectOptions{VersionID: version})
}

// clean removes the test objects, even if ctx is done.
func (c *check) clean() {
	if !c.wrote {
		return
	}
	_ = c.s.removeAll(c.ctx, c.s.root()+probePrefix, StaleAfter) // left by hosts that may not delete
	if left := c.s.removeAll(c.ctx, c.key(""), 0); left != nil {
		c.r.WarnHandled("clean up", fmt.Sprintf("the test objects below %s stay: %v", c.name, plain(left)), "they have a few bytes, and backups ignore them")
	}
}
