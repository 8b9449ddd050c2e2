package delta

// Deprecated: Use [PointInTime].
type Moment = PointInTime
