package storage

import "weir/internal/storage/producer"

// Producer returns what the log knows of a producer id.
func (l *Log) Producer(id int64) (producer.Producer, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Get(id)
}

// OpenTransactions lists the producers whose transaction has no marker in the log, the oldest first. It fails while damage
// hides batches from the producer state.
func (l *Log) OpenTransactions() ([]producer.Producer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Open()
}
