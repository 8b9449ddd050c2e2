package s3test

import (
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
)

// indexed lists one bucket in a time that depends on the answer. gofakes3 goes through all objects for each listing.
type indexed struct {
	gofakes3.Backend
	mutex   sync.Mutex
	objects []*gofakes3.Content // ordered by key
}

func (x *indexed) find(key string) (int, bool) {
	return slices.BinarySearchFunc(x.objects, key, func(c *gofakes3.Content, key string) int { return strings.Compare(c.Key, key) })
}

func (x *indexed) PutObject(bucket, key string, meta map[string]string, input io.Reader, size int64, conditions *gofakes3.PutConditions) (gofakes3.PutObjectResult, error) {
	result, err := x.Backend.PutObject(bucket, key, meta, input, size, conditions)
	if err != nil {
		return result, err
	}
	stored, err := x.HeadObject(bucket, key)
	if err != nil {
		return result, err
	}
	c := &gofakes3.Content{Key: key, LastModified: gofakes3.NewContentTime(time.Now()), ETag: gofakes3.FormatETag(stored.Hash), Size: stored.Size}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if i, exists := x.find(key); exists {
		x.objects[i] = c
	} else {
		x.objects = slices.Insert(x.objects, i, c)
	}
	return result, nil
}

func (x *indexed) DeleteObject(bucket, key string) (gofakes3.ObjectDeleteResult, error) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if i, exists := x.find(key); exists {
		x.objects = slices.Delete(x.objects, i, i+1)
	}
	return x.Backend.DeleteObject(bucket, key)
}

// ListBucket ignores the delimiter.
func (x *indexed) ListBucket(_ string, prefix *gofakes3.Prefix, page gofakes3.ListBucketPage) (*gofakes3.ObjectList, error) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	list := gofakes3.NewObjectList()
	first, _ := x.find(max(prefix.Prefix, page.Marker+"\x00"))
	for _, c := range x.objects[first:] {
		if !strings.HasPrefix(c.Key, prefix.Prefix) {
			break
		}
		if page.MaxKeys > 0 && int64(len(list.Contents)) == page.MaxKeys {
			list.IsTruncated = true
			list.NextMarker = list.Contents[len(list.Contents)-1].Key
			break
		}
		list.Add(new(*c))
	}
	return list, nil
}
