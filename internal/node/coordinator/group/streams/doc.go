// Package streams implements one streams group of KIP-1071: the coordinator holds the topology of a Kafka Streams application,
// assigns its tasks, and moves each member towards its target.
//
// A [Group] is immutable replicated state, built from records by [Apply]. Requests read it and produce records, timers and
// a response. A request that fails writes nothing.
//
// # Rules
//
//   - The group epoch rises when a member joins, leaves or changes, and when the topics or the assignment's settings change.
//   - Targets follow the group epoch, after the initial delay and at most once per assignment interval. They are empty
//     while the topology is not ready.
//   - A member holds its assigned tasks and those that it has yet to revoke. It revokes before it is granted anything.
//   - A task is granted only if no other member of the process holds a copy, and as an active task only if no other member
//     holds it as one.
//   - A static member that stops keeps its tasks until its session ends. The next member with its instance id takes its
//     place, in the same group epoch unless its process, rack, tags or topology epoch differ.
//   - A member may commit at an old epoch for the active tasks that it has held since that epoch.
//
// A compacted log holds the records in any order, and may give a task to two members for a while. Any value creates the
// group, a member or current value creates the member, and a tombstone creates nothing.
package streams
