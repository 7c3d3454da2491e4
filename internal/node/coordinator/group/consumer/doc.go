// Package consumer implements one consumer group of KIP-848: the coordinator assigns the partitions and moves each
// member towards its target, so that no partition has two consumers at once.
//
// A [Group] is immutable replicated state, built from records by [Apply]. Requests read it and produce records,
// timers and a response. README.md has the rules.
package consumer
