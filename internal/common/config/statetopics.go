package config

// The topics in which coordinators and tiered storage keep their state.
const (
	offsetsTopic    = "__consumer_offsets"
	txnTopic        = "__transaction_state"
	shareStateTopic = "__share_group_state"
	remoteLogTopic  = "__remote_log_metadata"
)

// IsStateTopic reports whether a coordinator keeps its state in the topic.
func IsStateTopic(name string) bool {
	return name == offsetsTopic || name == txnTopic || name == shareStateTopic
}

// HoldsState reports whether brokers depend on the topic's records: it is a state topic, or lists the remote segments. As in
// Apache Kafka, clients do not see the latter as internal.
func HoldsState(name string) bool { return IsStateTopic(name) || name == remoteLogTopic }

// HasOwnMinISR reports whether a topic is created with a min.insync.replicas from a broker key of its own.
func HasOwnMinISR(name string) bool { return HoldsState(name) && name != offsetsTopic }

// ProtectState undoes the settings that would delete a coordinator's state from the named topic, wherever they were set,
// and returns them. Call it before t is shared.
func (t *Topic) ProtectState(name string) (ignored []Warning) {
	if !HoldsState(name) {
		return nil
	}
	t.RemoteStorage = false // Apache Kafka accepts the setting, and ignores it too
	if name == remoteLogTopic {
		t.FlushMessages = 1 // replicas delete their segments because of its records, so a power cut must not take them back
	}
	const deletes = "retention would delete state that the coordinator needs"
	if t.ExpiresByTime() {
		ignored = append(ignored, Warning{Key: "retention.ms", Message: deletes})
	}
	if t.CleanupDelete && t.RetentionBytes >= 0 {
		ignored = append(ignored, Warning{Key: "retention.bytes", Message: deletes})
	}
	if name == shareStateTopic || name == remoteLogTopic {
		if t.CleanupCompact { // their updates have the same key, or none, and build on each other
			ignored = append(ignored, Warning{Key: "cleanup.policy", Message: "compaction would delete state that the coordinator needs"})
		}
		t.CleanupCompact, t.RetentionMs, t.RetentionBytes = false, -1, -1
	} else if len(ignored) > 0 {
		t.CleanupDelete, t.CleanupCompact = false, true // without compaction it would only grow
	}
	return ignored
}

// SafeStateSettings returns topic settings with which ProtectState has nothing to undo.
func SafeStateSettings(name string) string {
	if name == shareStateTopic || name == remoteLogTopic {
		return "cleanup.policy=delete,retention.ms=-1,retention.bytes=-1"
	}
	return "cleanup.policy=compact"
}
