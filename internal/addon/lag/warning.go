package lag

// WarningMs returns how long before retention.ms a warning is due. The alerts use the same time.
func WarningMs(retentionMs int64) int64 { return min(retentionMs/4, dayMs) }

// Progress is what happened in a partition while a group was watched.
type Progress struct {
	Read    int64 // offsets
	Written int64
	Ms      int64
}

// IsCatchingUp reports whether the lag shrinks. Then retention.bytes, which moves only with writes, falls behind.
func (p Progress) IsCatchingUp() bool { return p.Read > max(p.Written, 0) }

// CatchesUpInTime reports whether the lag shrinks, and the group is fast enough to read some offsets within a time.
func (p Progress) CatchesUpInTime(offsets, withinMs int64) bool {
	return p.IsCatchingUp() && float64(p.Read)*float64(withinMs) >= float64(offsets)*float64(p.Ms)
}
