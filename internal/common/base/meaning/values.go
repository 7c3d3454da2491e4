// Package meaning is the closed list of the meanings that Weir gives to values in Kafka's requests and records.
//
// A release makes each one permanent, so look for a way without one first. A new one needs an entry in list.go, which
// generates docs/internals/meanings.md. Package lint refuses such names elsewhere.
package meaning

//go:generate go test -run TestPage -rewrite

// The keys of reports, which DescribeConfigs returns only to a request that names them.
const (
	ReportTruncatedLogs      = "weir.truncated.logs"
	ReportDamagedLogs        = "weir.damaged.logs"
	ReportClock              = "weir.clock.report"
	ReportLimits             = "weir.limits"
	ReportPartitionMemory    = "weir.partition.memory"
	ReportCapacity           = "weir.capacity"
	ReportTraffic            = "weir.traffic"
	ReportTopicUse           = "weir.topic.use"
	ReportCleanupSuspended   = "weir.cleanup.suspended"
	ReportProducers          = "weir.producers"
	ReportNotices            = "weir.notices"
	ReportRemoteStore        = "weir.remote.store"
	ReportRemoteUsage        = "weir.remote.usage"
	ReportMirrorState        = "weir.mirror.state"
	ReportMirrorStatus       = "weir.mirror.status"
	ReportClientLibraries    = "weir.client.libraries"
	ReportControllerSettings = "weir.controller.settings"
	ReportListeners          = "weir.registered.listeners"
	ReportRecoveryObstacles  = "weir.recovery.obstacles"
	ReportConnections        = "weir.new.connections"
	ReportOAuth              = "weir.oauth.status"
	ReportPrincipal          = "weir.principal"
	ReportGroups             = "weir.principal.groups"
	ReportOperations         = "weir.principal.operations"
	ReportSuperUser          = "weir.principal.super"
	ReportCoordinators       = "weir.coordinators"
	ReportNodeLogins         = "weir.node.logins"
	ReportRegistryURL        = "weir.registry.url"
	ReportRegistryServer     = "weir.registry.server"
	ReportRegistryHealth     = "weir.registry.health"
	ReportRegistryDeleted    = "weir.registry.topic.deleted"
	ReportFormer             = "weir.former"
	ReportProtections        = "weir.protections"
	ReportTopicProtection    = "weir.protection"
	ReportRestoreHolds       = "weir.restore.holds"
	ReportDrains             = "weir.drains"
	ReportSlowness           = "weir.slowness"
)

// The configs that hold state. They belong to the default broker, except for those with LossPrefix
// or GrowingPrefix.
const (
	BalancingPrefix    = "weir.balancing."
	StalledMovePrefix  = "weir.balancer.stalled."
	MovePrefix         = "weir.move."
	AdoptedExport      = "weir.adopted.export"
	UncleanFromFiles   = "weir.unclean.election.from.files"
	MirrorLinkPrefix   = "weir.mirror.link."
	MirrorSourcePrefix = "weir.mirror.source."
	MirrorTopicPrefix  = "weir.mirror.topic."
	MirrorStartsPrefix = "weir.mirror.starts."
	MirrorCutsPrefix   = "weir.mirror.cuts."
	MirrorRetiredIDs   = "weir.mirror.retired.producer.ids"
	LossPrefix         = "weir.loss."
	RestoreHoldPrefix  = "weir.restore.hold."
	DrainPrefix        = "weir.drain."
	RejoiningPrefix    = "weir.rejoining."
	GrowingPrefix      = "weir.growing."
	SettledMinISR      = "weir.minimum.settled"

	ProtectedTopicPrefix  = "weir.protection.topic."
	ProtectedNamesPrefix  = "weir.protection.prefix."
	ExemptTopicPrefix     = "weir.protection.exempt."
	RetentionFloorPrefix  = "weir.protection.floor."
	CleanupDefaultsPrefix = "weir.protection.defaults."
	FormerSettingPrefix   = "weir.protection.former."
	KeptDefaults          = "weir.protection.kept"
	EmptyRegistry         = "weir.protection.registry.empty"
)

// The beginnings that a feature's keys share.
const (
	MirrorNamespace     = "weir.mirror."
	ProtectionNamespace = "weir.protection."
)

// The special values in stored configs.
const (
	FirstLossBroker       = -1000           // losses belong to this broker id and the 255 below it
	RestoreOriginPrefix   = "restore-"      // in the value of AdoptedExport
	RehearsalOriginPrefix = "rehearsal-"    // in the value of AdoptedExport
	BackupSourcePrefix    = "backup-point-" // in the cluster id of a link's source
	WitnessedLossSuffix   = ":witnessed"    // ends a loss; earlier releases ignore it
	GrowingBroker         = -999            // SettledMinISR and the keys with GrowingPrefix belong to this broker id
	BuiltInMinISR         = "02"            // as min.insync.replicas: 2, which nobody has chosen
	LoweredMinISR         = "01"            // as a topic's min.insync.replicas: 1, while it has under three replicas
)

// The features that nodes list in their registrations. They are never finalized.
const (
	FeatureMirror      = "weir.mirror.version"
	FeatureGroupACLs   = "weir.acl.groups"
	FeatureFlushed     = "weir.flushed"
	FeatureTopicPolicy = "weir.topic.policy"
	FeatureRegistry    = "weir.registry"
	FeatureDrain       = "weir.draining"
	FeatureValidation  = "weir.validating"

	FeaturePartitionMemory = "weir.partition.mib"
	FeatureUnsetMinimum    = "weir.minimum.unset"
	FeatureCleanupPrefix   = "weir.cleanup:"
	FeatureFlushedPrefix   = "weir.flushed."
)

// The special values in requests.
const (
	MirrorCreate        = "weir.mirror.create"      // a config in CreateTopics
	MirrorGrowPrefix    = "weir.mirror.partitions." // a config in IncrementalAlterConfigs
	MirrorCommitMember  = "weir.mirror"             // a member id in OffsetCommit
	MirrorReleaseMember = "weir.mirror.release"     // a member id in OffsetCommit
	SeekMember          = "weir.seek"               // a member id in OffsetCommit
	SeekPrefix          = "weir.seek:"              // the metadata of an offset that such a commit has stored
	GroupsTag           = 22354                     // a tagged field of an Envelope's principal
	AvoidLeadingTag     = 22355                     // an empty tagged field of BrokerHeartbeat
	SlownessTag         = 22356                     // a tagged field of BrokerHeartbeat, with JSON
	ArrivalTag          = 22357                     // a tagged field of a fetched partition and of a remote segment
	CompleteLogsEpoch   = 0                         // the previous epoch in a first BrokerRegistration
	LoadingLogEnd       = -1                        // the offset in a Fetch that announces log ends
	MissingPrefix       = -2                        // the log start there, and a timestamp in ListOffsets
)

// The names in other records.
const (
	HighestIDSubject     = "__highest_id"
	SkippedIDsSubject    = "__skipped_ids"
	ExportResource       = "weir.export"
	ExportOriginResource = "weir.export.origin"

	RestoreGroup            = "weir-restore"
	RestoreShareGroupPrefix = "weir-restore:"
)

// The parts of messages that must be searched for, because their released senders give the fact in no other field.
const (
	TextOtherBroker    = "Unexpected broker id, expected" // a space and the node's own id follow
	TextSecondQuorum   = "also leads a metadata quorum"
	TextNotServing     = "not currently serving"
	TextPollTimeout    = "poll timeout"
	TextRemovedByAdmin = "member was removed by an admin"
)
