// Package producer tracks the idempotent and transactional producers of one log. It detects duplicate batches, refuses
// sequence gaps and stale epochs, and finds the first offset that read-committed consumers must not pass.
//
// README.md has the rules, and docs/format/producer-snapshot.md the file format. The package has no lock and starts no
// goroutine: the log calls it under its append lock.
package producer
