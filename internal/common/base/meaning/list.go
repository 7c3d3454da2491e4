package meaning

import (
	"fmt"
	"strings"
)

// Release is the version of Weir that introduced a meaning.
type Release string

// Entry describes one meaning, or several with one purpose. Its texts are Markdown.
type Entry struct {
	Since   Release
	Value   string
	Meaning string
	Kafka   string // what Apache Kafka does, unless the section says it for all entries
}

// Section holds the entries of one kind.
type Section struct {
	Title, Intro string
	Kafka        string // what Apache Kafka does with all entries, or ""
	Entries      []Entry
}

// List returns every meaning.
func List() []Section {
	return []Section{
		listReports(), listConfigs(), listMinimums(), listFeatures(), listFields(), listRecords(), listTexts(),
	}
}

func listReports() Section {
	return Section{
		Title: "Reports",
		Intro: "DescribeConfigs returns these keys only to a request that names them.",
		Kafka: "Kafka leaves them out, without an error.",
		Entries: []Entry{
			{"0.2", quote(ReportTruncatedLogs, ReportDamagedLogs), "truncated and damaged records", ""},
			{"0.3", quote(ReportClock, ReportLimits, ReportNotices), "a broker's problems", ""},
			{"0.3", quote(ReportRemoteStore, ReportRemoteUsage), "tiered storage", ""},
			{"0.3", quote(ReportMirrorState, ReportMirrorStatus), "mirrors and their progress", ""},
			{"0.4", quote(ReportClientLibraries), "connected clients", ""},
			{"0.4", quote(ReportControllerSettings, ReportListeners), "other nodes' settings", ""},
			{"0.6", quote(ReportOAuth), "missing OAuth keys, and who ignores ACLs for groups", ""},
			{"0.6", quote(ReportPrincipal, ReportGroups, ReportOperations),
				"the client's own name, groups and rights on the cluster; any client may ask the default broker", ""},
			{"0.7", quote(ReportSuperUser), "whether the client is a super user; any client may ask likewise", ""},
			{"0.7", quote(ReportNodeLogins), "as whom a broker and the dedicated controllers act at other nodes", ""},
			{"0.4", quote(ReportRecoveryObstacles), "why controllers cannot ask for log ends", ""},
			{"0.7", quote(ReportConnections), "whether a node can open new connections to other nodes", ""},
			{"0.4", quote(ReportRegistryURL, ReportRegistryServer, ReportRegistryHealth, ReportRegistryDeleted),
				"the schema registry", ""},
			{"0.5", quote(ReportProtections, ReportTopicProtection), "protected topics", ""},
			{"0.6", quote(ReportRestoreHolds), "the work for `weir restore --finish`", ""},
			{"0.7", quote(ReportDrains), "the drained brokers, and the nodes that would ignore a drain", ""},
			{"0.7", quote(ReportSlowness), "how long a broker waits for each follower, and for its disks", ""},
			{"0.8", quote(ReportTraffic), "the clients that cause a broker's load", ""},
			{"0.8", quote(ReportTopicUse), "a topic's last writers and readers on one broker", ""},
			{"0.8", quote(ReportPartitionMemory), "the memory that topics take on each node, and who created them", ""},
			{"0.8", quote(ReportCapacity), "when a broker's disks will be full, and which topics fill them", ""},
			{"0.8", quote(ReportProducers), "a topic's open transactions, and how many producer ids it has", ""},
			{"0.8", quote(ReportCleanupSuspended), "whether an invalid setting has stopped a topic's cleanup", ""},
			{"0.9", quote(ReportFormer), "the removed settings that still keep records, each in a row of its own", ""},
			{"0.9", quote(ReportCoordinators), "the leaders of the coordinators' partitions; any client may ask", ""},
		},
	}
}

func listConfigs() Section {
	mirrors := quotePrefix(
		MirrorLinkPrefix, MirrorSourcePrefix, MirrorTopicPrefix, MirrorStartsPrefix, MirrorCutsPrefix)
	lossOwners := fmt.Sprintf(" of brokers %d to %d", FirstLossBroker-255, FirstLossBroker)
	return Section{
		Title: "Stored configs",
		Intro: "Most belong to the default broker.",
		Kafka: "Kafka keeps them and hides their values, but does not obey them.",
		Entries: []Entry{
			{"0.2", quotePrefix(BalancingPrefix), "a balancing run", ""},
			{"0.3", quotePrefix(StalledMovePrefix), "a stalled move", ""},
			{"0.3", quote(UncleanFromFiles), "unclean elections were set by a file", ""},
			{"0.3", quote(AdoptedExport), "the cluster's origin", ""},
			{"0.4", quotePrefix(RestoreOriginPrefix, RehearsalOriginPrefix) + " as that origin", "a restore", ""},
			{"0.3", mirrors + ", " + quote(MirrorRetiredIDs), "[mirrors](formats.md#state-in-configs)", ""},
			{"0.5", quotePrefix(BackupSourcePrefix) + " as a link's source cluster", "a restore from a backup", ""},
			{"0.4", quotePrefix(LossPrefix) + lossOwners, "[losses](guarantees.md#losses)", ""},
			{"0.9", quote(WitnessedLossSuffix) + " after such a loss",
				"no committed record was lost; only 0.9 writes and reads it", ""},
			{"0.5", quotePrefix(ProtectedTopicPrefix, ProtectedNamesPrefix), "protected topics", ""},
			{"0.6", quotePrefix(ExemptTopicPrefix), "no prefix protects the topic with this name and id", ""},
			{"0.6", quotePrefix(RetentionFloorPrefix),
				"the least that a protected topic keeps; releases after 0.9 obey it, but write none", ""},
			{"0.6", quotePrefix(CleanupDefaultsPrefix), "a broker's defaults; releases after 0.9 remove them", ""},
			{"0.9", quotePrefix(FormerSettingPrefix),
				"the value of a removed setting; only 0.9 ends it at the time in the key", ""},
			{"0.10", quote(KeptDefaults),
				"the [cleanup defaults](guarantees.md#retention) that the brokers' files no longer have", ""},
			{"0.5", quote(EmptyRegistry), "`_schemas` needs no protection", ""},
			{"0.6", quotePrefix(RestoreHoldPrefix),
				"a topic id and one task for `weir restore --finish` or unused positions, all in the key", ""},
			{"0.7", quotePrefix(DrainPrefix),
				"the broker with this id is [drained](guarantees.md#handovers-and-drains)", ""},
			{"0.8", quotePrefix(RejoiningPrefix),
				"this broker's drain has ended, but it has yet to rejoin some ISRs", ""},
			{"0.7", quotePrefix(MovePrefix), "the throttles that `weir move` has set", ""},
			{"0.9", quotePrefix(GrowingPrefix) + fmt.Sprintf(" of broker %d", GrowingBroker),
				"nobody has chosen the replication factor of the topic with this id, so it gains replicas", ""},
			{"0.10", quote(SettledMinISR) + fmt.Sprintf(" of broker %d", GrowingBroker),
				"a `min.insync.replicas` of 1 for the cluster is a choice, and not an old default", ""},
		},
	}
}

func listMinimums() Section {
	return Section{
		Title: "The built-in minimum",
		Intro: "A leading zero marks a stored `min.insync.replicas` that nobody has chosen.",
		Kafka: "Kafka reads the number and obeys it, but its controller never adjusts it.",
		Entries: []Entry{
			{"0.9", quote(BuiltInMinISR), "the default of a new cluster, or of an internal topic with its own", ""},
			{"0.9", quote(LoweredMinISR), "replaces that default while a topic has fewer than three replicas", ""},
		},
	}
}

func listFeatures() Section {
	return Section{
		Title: "Features",
		Intro: "Nodes list these when they register. None is ever finalized, because Kafka could then not join.",
		Kafka: "Kafka's controllers accept such registrations.",
		Entries: []Entry{
			{"0.3", quote(FeatureMirror), "can mirror", ""},
			{"0.5", quote(FeatureTopicPolicy), "enforces protections and rules", ""},
			{"0.5", quote(FeatureRegistry), "serves the schema registry", ""},
			{"0.5", quote(FeatureFlushed), "has crashed with every acknowledged record on disk", ""},
			{"0.9", quotePrefix(FeatureFlushedPrefix),
				"has done so for some topics; the name ends in `except:` or `only:` and a list of them", ""},
			{"0.6", quote(FeatureGroupACLs), "applies ACLs for groups", ""},
			{"0.7", quote(FeatureDrain), "obeys drains", ""},
			{"0.9", quote(FeatureValidation), "checks the schemas that topics require", ""},
			{"0.10", quote(FeatureUnsetMinimum), "its file does not set `min.insync.replicas`", ""},
			{"0.10", quotePrefix(FeatureCleanupPrefix),
				"the name ends in the [cleanup settings](guarantees.md#retention) of its file", ""},
			{"0.8", quote(FeaturePartitionMemory),
				"the level is its [limit for topics](../reference/resource-limits.md#partitions), in MiB", ""},
		},
	}
}

func listFields() Section {
	const prompt = "a [prompt](guarantees.md#a-failed-node-is-replaced-quickly)"
	return Section{
		Title: "Requests and responses",
		Entries: []Entry{
			{"0.1", "a heartbeat that wants both fencing and shutdown",
				"that process has ended, and so does its session", "fences it, and lets the session expire"},
			{"0.3", "DescribeConfigs for just `node.id` and `socket.request.max.bytes`",
				"a check of the peer's identity, which `CLUSTER_ACTION` allows",
				"needs `DESCRIBE_CONFIGS`"},
			{"0.6", fmt.Sprintf("tagged field %d of an Envelope's principal", GroupsTag),
				"the user's groups, as a JSON array", "skips it"},
			{"0.6", fmt.Sprintf("tagged field %d of a heartbeat", AvoidLeadingTag),
				"others should lead, because the broker lacks OAuth keys or is drained", "skips it"},
			{"0.7", fmt.Sprintf("tagged field %d of a heartbeat", SlownessTag),
				"which followers the broker finds slow, as JSON",
				"skips it"},
			{"0.9", fmt.Sprintf("tagged field %d of a partition in a follower's Fetch response", ArrivalTag),
				"the base offset and the [arrival](guarantees.md#retention) of the segment, as two int64",
				"skips it"},
			{"0.3", "a Vote without partitions", "checks the cluster id", "compares the id, and refuses the rest"},
			{"0.3", "the client ids that nodes use", "the connection is displaced last", "ignores them"},
			{"0.6", "the software name `weir` in ApiVersions",
				"Fetch returns [empty batches](walks.md#fetch)", "returns them to every client"},
			{"0.2", "a follower's Fetch without partitions", "a sign of life", "returns no error"},
			{"0.4", "a broker's Fetch of ordinary topics, sent to a controller",
				fmt.Sprintf("log ends for an election, or %d while loading", LoadingLogEnd), "refuses it"},
			{"0.5", "a new leader's Fetch in the old epoch", "a planned change of leader", "refuses it"},
			{"0.2", "the epoch in ListOffsets for replica -2", "the log's last epoch", "returns the current epoch"},
			{"0.4", "the latest offset there, beside `KAFKA_STORAGE_ERROR`", "a damaged replica's end", "returns -1"},
			{"0.6", fmt.Sprintf("%d as the timestamp or log start beside a log's end", MissingPrefix),
				"the oldest segments are missing", "returns -1"},
			{"0.10", "OffsetForLeaderEpoch for replica -2, without a leader", "compares two logs", "refuses it"},
			{"0.3", fmt.Sprintf("previous epoch %d in a first registration", CompleteLogsEpoch),
				"adopted or restored logs are complete", "accepts it"},
			{"0.4", "`NOT_LEADER_OR_FOLLOWER` from the leader, or a leader hint on success", prompt, "sends neither"},
			{"0.3", quote(MirrorCreate) + " in CreateTopics", "creates a mirror", "refuses it"},
			{"0.3", quotePrefix(MirrorGrowPrefix) + " in IncrementalAlterConfigs", "grows a mirror", "only stores it"},
			{"0.3", "member " + quote(MirrorCommitMember) + " in OffsetCommit", "copies offsets", "refuses it"},
			{"0.4", "member " + quote(MirrorReleaseMember), "lets copied offsets expire", "refuses it"},
			{"0.10", "member " + quote(SeekMember), "moves a running group", "refuses it while the group has members"},
			{"0.10", quotePrefix(SeekPrefix) + " as an offset's metadata",
				"a late commit does not undo that move", "only stores it"},
		},
	}
}

func listRecords() Section {
	return Section{
		Title: "Other records",
		Entries: []Entry{
			{"0.4", "a mirror's offset with a topic id and no leader epoch",
				"the link has copied it", "sees an ordinary offset"},
			{"0.5", "offsets of the groups " + quote(RestoreGroup) + " and " + quotePrefix(RestoreShareGroupPrefix),
				"the work for `weir restore --finish` in a backup by 0.5", "sees ordinary groups"},
			{"0.9", fmt.Sprintf("tagged field %d of a new segment in `__remote_log_metadata`", ArrivalTag),
				"its [arrival](guarantees.md#retention), as an int64", "skips it"},
			{"0.4", "NOOP subject " + quote(HighestIDSubject) + " in `_schemas`", "the highest id", "only stores it"},
			{"0.5", "NOOP subject " + quote(SkippedIDsSubject), "ids skipped after a loss", "only stores it"},
			{"0.3", "config resources " + quote(ExportResource, ExportOriginResource),
				"notes in a ZooKeeper export", "never receives them"},
		},
	}
}

func listTexts() Section {
	return Section{
		Title: "Messages",
		Intro: "Weir searches for these words, because no field carries the fact.",
		Entries: []Entry{
			{"0.2", quote(TextNotServing) + " in ZooKeeper's `srvr`", "not ready", "has no `srvr`"},
			{"0.3", quote(TextOtherBroker) + " in DescribeConfigs", "the node's id follows", "sends it too"},
			{"0.3", quote(TextSecondQuorum) + " in DescribeQuorum", "two clusters share an id", "sends no message"},
			{"0.3", quote(TextPollTimeout) + " in LeaveGroup", "a slow consumer", "sends it from Java"},
			{"0.4", quote(TextRemovedByAdmin) + " there", "a removal", "sends it from Java"},
		},
	}
}

func quote(names ...string) string { return "`" + strings.Join(names, "`, `") + "`" }

func quotePrefix(prefixes ...string) string { return "`" + strings.Join(prefixes, "*`, `") + "*`" }
