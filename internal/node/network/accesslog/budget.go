package accesslog

import (
	"hash/crc32"
	"time"

	"weir/internal/common/base/loggers"
)

const (
	// These allow 8,000 lines in 30 s. Beyond 10,000, systemd's journal may drop any line, administrative ones too.
	commonBurst, commonPerSecond   = 4000, 80
	reserveBurst, reservePerSecond = 1000, 20

	// One user gets only this share of the reserve, so that a busy application does not hide the others.
	shareBurst, sharePerSecond = 50, 1
	maxShares                  = 10_000
)

// budget limits the rate of access lines. It is not safe for concurrent use.
type budget struct {
	common, reserve *loggers.Limiter
	shares          map[uint32]*loggers.Limiter // by a checksum, because a name can be long
}

func newBudget() budget {
	return budget{
		common:  loggers.NewLimiter(commonBurst, commonPerSecond),
		reserve: loggers.NewLimiter(reserveBurst, reservePerSecond),
		shares:  map[uint32]*loggers.Limiter{},
	}
}

// admit reports whether a line may be written. A retry can wait, so it takes nothing from the reserve.
func (b *budget) admit(now time.Time, user string, isRetry bool) bool {
	_, admitted := b.common.Admit(now)
	if admitted || isRetry {
		return admitted
	}
	key := crc32.ChecksumIEEE([]byte(user))
	if b.shares[key] == nil {
		if len(b.shares) >= maxShares {
			clear(b.shares)
		}
		b.shares[key] = loggers.NewLimiter(shareBurst, sharePerSecond)
	}
	_, admitted = b.shares[key].Admit(now)
	if admitted {
		_, admitted = b.reserve.Admit(now)
	}
	return admitted
}
