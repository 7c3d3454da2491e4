// Package manager runs tiered storage on a broker: it follows __remote_log_metadata, and copies and deletes the remote
// segments of the partitions that the broker leads. Package tier makes the decisions.
//
//	image ─▶ members.go: the local replicas that may have remote segments, and which of them lead
//	         follow.go ─▶ feed.go: the metadata partitions that describe them ─▶ View
//	Wake ──▶ schedule.go ─▶ review.go: roll, raise the log start, find work; never calls the store
//	                     ├─▶ copy.go, purge.go: bounded workers ─▶ samestore.go, the store, write.go
//	                     ├─▶ confirm.go: checks copies before their local segments go; orphans.go: those without a topic
//	                     └─▶ health.go: probes a failing store; usage.go: counters
//	forget.go: drops deleted topics from the feeds, once their segments are gone
//	lease.go: this broker's lease; owner.go: those of other clusters, which can forbid an upload or a deletion
//
// Three rules keep records safe from lost responses and deposed leaders:
//
//   - A view changes only by records that were read from the topic, also at the broker that wrote them.
//   - The record that adds a segment is sent once. After any failure the next attempt has a new id, so a late record cannot
//     bring a deleted segment back.
//   - A readable segment of the log is deleted only below a log start that all in-sync replicas have stored, when a new
//     upload has replaced its lost objects, or when its topic is deleted or gives up tiered storage.
//     What the metadata topic does not list is never deleted.
package manager
