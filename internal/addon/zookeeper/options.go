package zookeeper

import (
	"cmp"
	"log/slog"
	"time"

	"weir/internal/common/base/limit"
)

// Options configures a Server. A limit that is zero takes its default.
type Options struct {
	Backend Backend
	Log     *slog.Logger
	Version string        // of Weir, for the srvr and stat commands
	Mode    func() string // "leader", "follower" or "observer" for those commands; nil means "standalone"

	MinSessionTimeout time.Duration // default 4 s; a client's timeout is raised to it
	MaxSessionTimeout time.Duration // default 40 s
	CatchUpTimeout    time.Duration // default 2 s: how long a client that has seen a later zxid is kept waiting

	Limits             *limit.Set // shows the limits below; nil: they are only logged
	MaxConnections     int        // default 1,000
	MaxWatchBytes      int        // of one connection; default 16 MiB. A watch counts as its path plus 128 bytes.
	MaxTotalWatchBytes int        // default 64 MiB
	MaxBufferedBytes   int        // of all large requests being read and responses being sent; default 64 MiB
}

func (o Options) withDefaults() Options {
	o.Limits = cmp.Or(o.Limits, limit.NewSet(time.Now, o.Log))
	o.MinSessionTimeout = cmp.Or(o.MinSessionTimeout, 4*time.Second)
	o.MaxSessionTimeout = max(cmp.Or(o.MaxSessionTimeout, 40*time.Second), o.MinSessionTimeout)
	o.CatchUpTimeout = cmp.Or(o.CatchUpTimeout, 2*time.Second)
	o.MaxConnections = cmp.Or(o.MaxConnections, 1000)
	o.MaxWatchBytes = cmp.Or(o.MaxWatchBytes, 16<<20)
	o.MaxTotalWatchBytes = cmp.Or(o.MaxTotalWatchBytes, 64<<20)
	o.MaxBufferedBytes = cmp.Or(o.MaxBufferedBytes, 64<<20)
	return o
}
