package config

const (
	keyFetchers = "num.replica.fetchers"
	keyCleaners = "log.cleaner.threads"

	coresPerCleaner    = 4
	maxDefaultCleaners = 8
)

// Cleaners returns the number of cleaner threads on a broker with that many cores. By default it follows the cores, unless
// the operator has set the memory of the key tables, and so has sized it for one thread.
func (e *Effective) Cleaners(cores int) int {
	if e.IsSet(keyCleaners) || e.IsSet("log.cleaner.dedupe.buffer.size") {
		return int(e.Int(keyCleaners))
	}
	return min(max(cores/coresPerCleaner, 1), maxDefaultCleaners)
}

// showsCleaners reports whether log.cleaner.threads is the number of cleaners in use.
func (e *Effective) showsCleaners(cores int) bool {
	return e.Cleaners(cores) == int(e.Int(keyCleaners))
}

// showsFetchers reports whether num.replica.fetchers is the number of fetchers in use. Otherwise that number depends on the
// cores, the other brokers and the link to each leader.
func (e *Effective) showsFetchers() bool {
	return e.IsSet(keyFetchers) || e.IsSet("replica.fetch.response.max.bytes")
}
