package sim

// optOut says where flushing is turned off in a run that flushes only the safe topic.
type optOut string

const (
	byTopics  optOut = "topics"  // each other topic has the setting
	byBrokers optOut = "brokers" // their files have it, and the safe topic overrides it
)

// drawFlushing leaves the default to four of seven seeds. The period is odd, so that every kind of run has each choice.
func (s *Settings) drawFlushing(seed uint64) {
	const period, flushed = 7, 4
	s.Flushed = seed%period < flushed
	if seed%period == flushed && !s.Mirrored { // a mirror does not copy the setting
		s.OptOut = []optOut{byTopics, byTopics, byBrokers}[seed/period%3]
		s.BatchBytes = max(s.BatchBytes, smallestBatch+200) // a registration then names topics
	}
}

// flushes reports whether a topic is known to flush every record.
func (s *Settings) flushes(topic string) bool {
	return s.Flushed || s.OptOut != "" && topic == safeTopic
}

// ownSyncSetting returns the weir.sync.enable with which a topic is created, or "".
func (s *Settings) ownSyncSetting(topic string) string {
	switch {
	case s.OptOut == byTopics && !s.flushes(topic):
		return "false"
	case s.OptOut == byBrokers && s.flushes(topic):
		return "true"
	}
	return ""
}
