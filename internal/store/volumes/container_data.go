package volumes

// ContainerData is a directory in which a task has written a database outside its mounts. No backup contains it.
type ContainerData struct {
	// Container is an ID, and Dir is a path in that container.
	Container string `json:"container"`
	Dir       string `json:"dir"`
	// Mountable means that a volume at Dir would hide no mount and no file of the image.
	Mountable bool `json:"mountable,omitempty"`
	// SavedRedis means that Dir has the periodic save of Redis, which lacks the newest writes.
	SavedRedis bool `json:"saved_redis,omitempty"`
}
