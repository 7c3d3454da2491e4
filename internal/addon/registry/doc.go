// Package registry is the pure core of the schema registry: its state, the records of the topic _schemas, and the rules that
// turn a request into records.
//
// A [State] never changes. [State.Apply] derives the next one from records, in the same way on the writer, on a follower and at
// a restart, and parses no schema. The methods that decide a write only return its records.
//
// Compaction must not change what the topic means, which takes two rules:
//
//   - Registries spell the same key in different ways, and compaction compares bytes. So a deletion writes a tombstone for each
//     spelling that has a value.
//   - A permanent deletion can remove the highest id. So a NOOP record, which other registries skip, stores it first.
package registry
