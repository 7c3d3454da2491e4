package cleaner

import (
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
)

// Enabled reports whether the cleaner should run.
func Enabled(s *config.Static) bool { return s.Bool("log.cleaner.enable") }

// ConfigOf reads the broker's keys. The default number of threads follows the cores, and each thread then gets the default buffers:
// a smaller key table would need more passes over a log.
func ConfigOf(e *config.Effective, cores int) Config {
	c := Config{
		Threads: int(e.Int("log.cleaner.threads")), DedupeBytes: e.Long("log.cleaner.dedupe.buffer.size"),
		LoadFactor: e.Double("log.cleaner.io.buffer.load.factor"), IOBufferBytes: int(e.Int("log.cleaner.io.buffer.size")),
		MaxBytesPerSecond: e.Double("log.cleaner.io.max.bytes.per.second"),
		Backoff:           clock.Duration(e.Long("log.cleaner.backoff.ms"), time.Millisecond),
	}
	if n := e.Cleaners(cores); n != c.Threads {
		c.Threads, c.DedupeBytes = n, c.DedupeBytes*int64(n)
		if e.Automatic("log.cleaner.io.buffer.size") {
			c.IOBufferBytes *= n
		}
	}
	return c
}
