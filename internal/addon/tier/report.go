package tier

import "weir/internal/common/base/meaning"

// Keys that DescribeConfigs returns only to a request that names them.
const (
	// UsageKey of a topic is a JSON list with the Usage of each of its partitions that the broker leads.
	UsageKey meaning.Report[[]Usage] = meaning.ReportRemoteUsage
	// StoreKey of a broker names its store without secrets. It is empty if the broker has none.
	StoreKey = meaning.ReportRemoteStore
)

// Usage is how a partition uses remote storage, as its leader sees it.
type Usage struct {
	Topic     string `json:"-"`
	Partition int32  `json:"partition"`
	Stored    Amount `json:"stored"`    // copied, and not expired
	Pending   Amount `json:"pending"`   // closed segments that are not copied
	Expired   Amount `json:"expired"`   // remote segments that wait for their deletion
	OnlyBytes int64  `json:"onlyBytes"` // of Stored, what the leader's disk no longer holds
	// WaitMs is how long the oldest pending segment has been due for copying. It is 0 while the topic's settings hold it back.
	WaitMs int64 `json:"waitMs"`
}

// Amount is a number of segments and their bytes, before compression by the store.
type Amount struct {
	Segments int64 `json:"segments"`
	Bytes    int64 `json:"bytes"`
}

// Activity counts what a broker has done with the remote segments of a topic since its start.
type Activity struct {
	Copies       int64
	CopiedBytes  int64
	CopyErrors   int64
	Deletes      int64
	DeleteErrors int64
}
