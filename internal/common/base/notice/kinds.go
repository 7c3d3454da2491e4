package notice

import (
	"log/slog"
	"maps"
	"slices"
	"time"
)

// Kind identifies a cause. Its value is part of the report, so it never changes.
type Kind string

// The kinds. The doctor has a finding for each.
const (
	GroupFull             Kind = "group_full"
	GroupSessionTimeout   Kind = "group_session_timeout"
	GroupProtocolMismatch Kind = "group_protocol_mismatch"
	GroupMemberFenced     Kind = "group_member_fenced"
	GroupMemberExpired    Kind = "group_member_expired"
	GroupMemberSlow       Kind = "group_member_slow"
	GroupRebalancing      Kind = "group_rebalancing"
	GroupEmptied          Kind = "group_emptied"
	GroupPatternInvalid   Kind = "group_pattern_invalid"
	GroupRequestRefused   Kind = "group_request_refused"
	GroupCommitRefused    Kind = "group_commit_refused"
	GroupOffsetsExpired   Kind = "group_offsets_expired"
	GroupOffsetsExpiring  Kind = "group_offsets_expiring"
	GroupPositionLowered  Kind = "group_position_lowered"
	GroupPositionKept     Kind = "group_position_kept"
	GroupSkipped          Kind = "group_skipped"
	ShareDeliveryLimit    Kind = "share_delivery_limit"
	ShareRecordFails      Kind = "share_record_fails"
	ShareLocksExpired     Kind = "share_locks_expired"
	ShareRecordsSkipped   Kind = "share_records_skipped"
	DeadLettersWaiting    Kind = "dead_letters_waiting"
	DeadLettersDropped    Kind = "dead_letters_dropped"
	DeadLettersEmpty      Kind = "dead_letters_empty"
	DeadLettersDisabled   Kind = "dead_letters_disabled"

	FutureTimestamps      Kind = "future_timestamps"
	TimestampRefused      Kind = "timestamp_refused"
	RetentionBytesDeleted Kind = "retention_bytes_deleted"
	RetentionBlocked      Kind = "retention_blocked"
	BatchTooLarge         Kind = "batch_too_large"
	UnkeyedRecords        Kind = "unkeyed_records"
	OffsetOutOfRange      Kind = "offset_out_of_range"
	ProducerStateLost     Kind = "producer_state_lost"
	InternalTopicMissing  Kind = "internal_topic_missing"
	ReplicaPromoted       Kind = "replica_promoted"
	RemoteReadFailed      Kind = "remote_read_failed"
	RemoteSegmentDamaged  Kind = "remote_segment_damaged"

	RecordsLost       Kind = "records_lost"
	ReplicasSkipped   Kind = "replicas_skipped"
	TailUnverified    Kind = "tail_unverified"
	StateTopicDeleted Kind = "state_topic_deleted"
	SegmentMissing    Kind = "segment_missing"
	RepairLacksSpace  Kind = "repair_lacks_space"
	TopicFillsDisk    Kind = "topic_fills_disk"
	SyncsSlow         Kind = "syncs_slow"
	WritersSlowed     Kind = "writers_slowed"

	CompactionFailed Kind = "compaction_failed"
	CleanupSuspended Kind = "cleanup_suspended"
	SettingsLost     Kind = "settings_lost"
	TLSReloadFailed  Kind = "tls_reload_failed"
	WarningRepeats   Kind = "warning_repeats"

	RemoteStoreUnusable       Kind = "remote_store_unusable"
	RemoteCopyFailed          Kind = "remote_copy_failed"
	RemoteDeleteFailed        Kind = "remote_delete_failed"
	RemoteMetadataUnavailable Kind = "remote_metadata_unavailable"
	RemoteMetadataDamaged     Kind = "remote_metadata_damaged"
	RemoteSegmentsUnknown     Kind = "remote_segments_unknown"
	RemoteOrphans             Kind = "remote_orphans"
	RemoteLeaseFailing        Kind = "remote_lease_failing"
	RemoteRehearsal           Kind = "remote_rehearsal"
	RemoteTailLost            Kind = "remote_tail_lost"

	MirrorSourceFailing    Kind = "mirror_source_failing"
	MirrorLinkFailing      Kind = "mirror_link_failing"
	MirrorTopicConflict    Kind = "mirror_topic_conflict"
	MirrorPartitionStopped Kind = "mirror_partition_stopped"
	MirrorGapSkipped       Kind = "mirror_gap_skipped"
	MirrorRecordsDropped   Kind = "mirror_records_dropped"
	MirrorWriteRefused     Kind = "mirror_write_refused"
	TooFewRacks            Kind = "too_few_racks"

	TransactionTimedOut       Kind = "transaction_timed_out"
	TransactionTimeoutRefused Kind = "transaction_timeout_refused"
	TransactionInterrupted    Kind = "transaction_interrupted"
	TransactionResolved       Kind = "transaction_resolved"
	TransactionsUnchecked     Kind = "transactions_unchecked"
	TransactionalIDExpired    Kind = "transactional_id_expired"

	AccessDenied        Kind = "access_denied"
	ClientThrottled     Kind = "client_throttled"
	RequestTooLarge     Kind = "request_too_large"
	CertificateExpiring Kind = "certificate_expiring"
	TokenExpired        Kind = "token_expired"

	TopicMissing     Kind = "topic_missing"
	ClientError      Kind = "client_error"
	TransactionError Kind = "transaction_error"
)

// LoginFailed is the error of a ClientError about a TLS handshake or a SASL exchange.
const LoginFailed = "AUTHENTICATION_FAILED"

// Scope is what a subject names. It is also the subject's key in the log.
type Scope string

// The scopes.
const (
	Group           Scope = "group"
	Topic           Scope = "topic"
	TransactionalID Scope = "transactional_id"
	Principal       Scope = "principal"
	Client          Scope = "client"
	Listener        Scope = "listener"
	Store           Scope = "store" // of tiered storage, or a part of it
	Link            Scope = "link"  // of mirroring
	Broker          Scope = "broker"
	Warning         Scope = "warning" // the message of a log line
)

type spec struct {
	scope   Scope
	message string
	level   slog.Level
	// interval is the least time between two lines about one subject; zero is a minute.
	interval time.Duration
	// everyLine is for the removal of stored state, which happens only once to each subject.
	everyLine bool
	// crowded kinds also happen to healthy subjects, so more subjects are kept.
	crowded bool
	// frequent kinds are normal, unless they happen often.
	frequent bool
	// persistent kinds are normal, unless they go on for long.
	persistent bool
	// routine kinds happen once or twice in a restart, so the restarts of several days must not add up.
	routine bool
}

func routine(scope Scope, message string) spec {
	return spec{scope: scope, message: message, level: slog.LevelWarn, routine: true}
}

// everyday is for what healthy clients cause now and then. Only the doctor, which sees the count, calls it a fault.
func everyday(scope Scope, message string) spec {
	return spec{scope: scope, message: message, interval: 10 * time.Minute, crowded: true, routine: true}
}

func warning(scope Scope, message string) spec {
	return spec{scope: scope, message: message, level: slog.LevelWarn}
}

func loss(message string) spec {
	return spec{scope: Topic, message: message, level: slog.LevelWarn, everyLine: true, crowded: true}
}

var specs = map[Kind]spec{
	GroupFull:             warning(Group, "a member was refused because its group is full"),
	GroupSessionTimeout:   warning(Group, "a member was refused because its session timeout is out of range"),
	GroupProtocolMismatch: warning(Group, "a member was refused because its protocol, assignor or topology does not fit the group"),
	GroupMemberFenced:     routine(Group, "two processes use the same group.instance.id"),
	GroupMemberExpired:    routine(Group, "a member was removed because its session timed out"),
	GroupMemberSlow:       warning(Group, "a member lost its partitions because it did not poll in time"),
	GroupEmptied:          everyday(Group, "a group lost its last member"),
	GroupPatternInvalid:   warning(Group, "a member was refused because its topic pattern is invalid"),
	GroupRequestRefused:   warning(Group, "a member's request was refused as invalid or too large"),
	GroupCommitRefused:    routine(Group, "an offset commit was refused"),
	GroupRebalancing:      {scope: Group, message: "a group rebalances again and again", level: slog.LevelWarn, crowded: true, frequent: true},
	GroupOffsetsExpired:   {scope: Group, message: "committed offsets have expired", everyLine: true, crowded: true},
	GroupOffsetsExpiring:  {scope: Group, message: "committed offsets expire soon", interval: keep, crowded: true},
	GroupPositionLowered:  {scope: Group, message: "a position in the lost tail of a log was lowered", level: slog.LevelWarn, everyLine: true},
	GroupSkipped:          {scope: Group, message: "an offset moved from below the log start to near the end"},
	ShareDeliveryLimit:    warning(Group, "Records reached the delivery limit and are given up"),
	ShareRecordFails:      warning(Group, "a record fails in every delivery, and holds up its partition"),
	ShareLocksExpired:     routine(Group, "records were not acknowledged before their locks expired"),
	ShareRecordsSkipped:   warning(Group, "records were deleted before a share group had finished them"),
	DeadLettersWaiting:    warning(Group, "records cannot be written to the dead-letter queue: retrying"),
	DeadLettersDropped:    warning(Group, "records that waited for the dead-letter queue were dropped"),
	DeadLettersEmpty:      warning(Group, "records were written to the dead-letter queue without their key and value"),
	DeadLettersDisabled:   warning(Group, "a dead-letter queue is not used because share.version is below 2"),
	GroupPositionKept: {
		scope: Group, level: slog.LevelWarn, everyLine: true,
		message: "a consumer has kept its position in a recreated topic, and has probably skipped records",
	},

	FutureTimestamps:      {scope: Topic, message: "timestamps in the future delay retention or compaction", level: slog.LevelWarn, interval: time.Hour},
	TimestampRefused:      warning(Topic, "records were refused because of their timestamps"),
	RetentionBytesDeleted: {scope: Topic, message: "retention.bytes deleted recently written records", interval: time.Hour},
	RetentionBlocked:      {scope: Topic, message: "retention or compaction cannot make progress", level: slog.LevelWarn, interval: time.Hour},
	BatchTooLarge:         warning(Topic, "records were refused because their batch is too large"),
	UnkeyedRecords:        warning(Topic, "a compacted topic refused or dropped records without a key"),
	OffsetOutOfRange:      warning(Topic, "a consumer asked for an offset that the partition does not have"),
	ProducerStateLost:     routine(Topic, "records were refused because they do not continue their producer's sequence"),
	InternalTopicMissing:  warning(Topic, "an internal topic could not be created: retrying on the next request"),
	RemoteReadFailed:      warning(Topic, "records cannot be read from remote storage"),
	RemoteSegmentDamaged:  {scope: Topic, message: "a remote segment is damaged or missing", level: slog.LevelError},
	ReplicaPromoted: {
		scope: Topic, level: slog.LevelError, everyLine: true,
		message: "a log was lost during its move; its unfinished copy takes its place and may lack the newest records",
	},

	RecordsLost:     loss("records are lost: the new leader lacks some or all of its log"),
	ReplicasSkipped: loss("leading after an unclean leader election; records that only absent replicas have are lost"),
	TailUnverified: {
		scope: Topic, level: slog.LevelWarn, crowded: true,
		message: "no replica is known to be complete; the newest records may be lost",
	},
	StateTopicDeleted: loss("an internal topic was deleted, and with it all state of its coordinators"),
	SegmentMissing:    {scope: Topic, message: "a segment file was removed or replaced", level: slog.LevelError},
	RepairLacksSpace:  {scope: Topic, message: "a repair waits for disk space", level: slog.LevelWarn},
	TopicFillsDisk:    warning(Topic, "a nearly full disk refuses a topic that is filling it"),
	SyncsSlow:         {scope: Broker, message: "writes wait long for a disk", interval: time.Hour},
	WritersSlowed: {
		scope: Broker, level: slog.LevelWarn, interval: 10 * time.Minute,
		message: "a disk cannot sync so many partitions at this rate; slowing the heaviest topics",
	},

	CompactionFailed: {scope: Topic, message: "a log cannot be compacted; skipping it until it is repaired", level: slog.LevelError, everyLine: true},
	CleanupSuspended: {scope: Topic, message: "retention and compaction are suspended until the ignored setting is corrected", level: slog.LevelError},
	TLSReloadFailed:  {scope: Listener, message: "cannot reload TLS settings or files; keeping the previous ones", level: slog.LevelError},
	WarningRepeats:   {scope: Warning, message: "a warning keeps repeating", interval: keep, crowded: true, persistent: true},
	SettingsLost: {
		scope: Topic, level: slog.LevelWarn, crowded: true,
		message: "a setting was removed, and its default would delete records; keeping them until a value is set",
	},

	RemoteStoreUnusable:       {scope: Store, message: "the store of tiered storage cannot be used", level: slog.LevelError},
	RemoteCopyFailed:          warning(Topic, "a segment cannot be copied to remote storage: retrying"),
	RemoteDeleteFailed:        warning(Topic, "a remote segment cannot be deleted: retrying"),
	RemoteMetadataUnavailable: warning(Topic, "the list of remote segments cannot be read or written: retrying"),
	RemoteMetadataDamaged:     {scope: Topic, message: "the list of remote segments has lost records or has invalid ones", level: slog.LevelError},
	RemoteSegmentsUnknown:     {scope: Topic, message: "offsets are neither on the disk nor in a known remote segment", level: slog.LevelError},
	RemoteOrphans:             {scope: Store, message: "remote segments belong to a topic that no longer exists", level: slog.LevelWarn, interval: keep},
	RemoteLeaseFailing:        {scope: Store, message: "the lease in the store cannot be renewed: retrying", level: slog.LevelWarn, interval: time.Hour},
	RemoteRehearsal:           {scope: Store, message: "this cluster is a rehearsal, and only reads the store", interval: keep},
	RemoteTailLost: {
		scope: Topic, level: slog.LevelError, everyLine: true,
		message: "the leader's log is empty; continuing after its remote segments, without any records that were not uploaded",
	},

	MirrorSourceFailing:    warning(Link, "records cannot be fetched from the source of a link: retrying"),
	MirrorLinkFailing:      warning(Link, "a link cannot copy topics, configs, groups or ACLs: retrying"),
	MirrorTopicConflict:    warning(Topic, "a selected topic exists here already and is not mirrored"),
	MirrorPartitionStopped: {scope: Topic, message: "mirroring of a partition has stopped", level: slog.LevelError},
	MirrorGapSkipped:       {scope: Topic, message: "a mirror skipped records that its source has deleted", level: slog.LevelWarn, everyLine: true},
	MirrorRecordsDropped:   {scope: Topic, message: "records were dropped to turn a topic into a mirror", level: slog.LevelWarn, everyLine: true},
	MirrorWriteRefused:     warning(Topic, "a mirror topic refused a producer"),
	TooFewRacks:            warning(Broker, "partitions are in sync in fewer racks than weir.min.insync.racks"),

	TransactionTimedOut:       {scope: TransactionalID, message: "a transaction was aborted by its timeout", level: slog.LevelWarn, everyLine: true},
	TransactionTimeoutRefused: warning(TransactionalID, "a producer was refused because its transaction timeout is out of range"),
	TransactionInterrupted:    warning(TransactionalID, "a producer was fenced because its coordinator lost its epoch"),
	TransactionResolved:       {scope: Topic, message: "a hanging transaction was ended", level: slog.LevelWarn, everyLine: true},
	TransactionsUnchecked:     warning(Broker, "cannot check whether open transactions hang; retrying"),
	TransactionalIDExpired:    warning(TransactionalID, "a producer was refused because its transactional id has expired or has another producer id"),

	AccessDenied:        {scope: Principal, message: "request denied"},
	ClientThrottled:     {scope: Client, message: "a quota delays a client", interval: 10 * time.Minute},
	RequestTooLarge:     warning(Client, "Connection closed: bad request"),
	CertificateExpiring: warning(Listener, "a TLS certificate expires soon"),
	TokenExpired:        {scope: Principal, message: "Connection closed: the SASL session expired without re-authentication"},

	TopicMissing:     everyday(Topic, "a client asked for a topic that does not exist"),
	ClientError:      everyday(Client, "a client's request was refused"),
	TransactionError: everyday(TransactionalID, "a transactional producer's request was refused"),
}

// Kinds returns all kinds, sorted.
func Kinds() []Kind { return slices.Sorted(maps.Keys(specs)) }

// Message returns the message of the kind's log line. It is empty for a kind that only a later version knows.
func (k Kind) Message() string { return specs[k].message }

// Scope returns what the kind's subjects name.
func (k Kind) Scope() Scope { return specs[k].scope }
