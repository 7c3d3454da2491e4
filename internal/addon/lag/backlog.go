package lag

// Backlog is what a group has not read of one partition. Its offsets fall into three ranges:
//
//	Offset ── lost ── Start ── skipped ── First.Offset ── waiting ── End
type Backlog struct {
	Offset         int64   // the group's
	Start          int64   // the log's
	First          Record  // the result of the search for a record to deliver; zero before the search
	End            int64   // the high watermark
	BytesPerOffset float64 // the log's average; 0 if it is unknown
}

// CountLost returns how many offsets were deleted before the group had read them. They are a part of its lag.
func (b Backlog) CountLost() int64 { return max(min(b.Start, b.End)-b.Offset, 0) }

// CountSkipped returns how many offsets before the first waiting record hold nothing to deliver: transaction markers,
// aborted records and what compaction has removed. They are not lag.
func (b Backlog) CountSkipped() int64 {
	return max(min(b.First.Offset, b.End)-max(b.Offset, b.Start), 0)
}
