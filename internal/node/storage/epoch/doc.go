// Package epoch knows at which offset each leader epoch of a log starts.
//
// A [History] is an immutable value with the rules. Replicas compare theirs to find where their logs have diverged.
// A [Tracker] holds the current one of a log, and says when the file leader-epoch-checkpoint must be written.
//
// The file is a shortcut. Every batch carries its leader epoch, so the history
// can be rebuilt from the log; it is written when the log is flushed or rolled,
// not when an epoch starts, and never names an offset that the flushed log does
// not have.
package epoch
