package backup

import "github.com/swarmdr/swarmdr/internal/ops/volume"

// The tests with a volumetest.World are in an external package, because the world imports this one.

const KeepLarger = keepLarger

const KeepReplacedImage = keepReplacedImage

func NewMove(s *volume.Swarm, progress func(string)) Move { return Move{s, progress} }
