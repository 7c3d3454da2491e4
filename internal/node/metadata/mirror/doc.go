// Package mirror is the state of mirroring: the links to other clusters, the topics that they copy, and the changes that are
// allowed. The controller enforces the rules, brokers read the state from their image, and tools from DescribeConfigs.
//
// The state is stored in cluster-wide broker configs whose keys begin with [Prefix], because Apache Kafka keeps those in its
// snapshots (docs/internals/formats.md). The image keeps them apart from the other configs, as a [Set].
//
//	keys.go      the keys and the limits
//	link.go      Link, its selection of topics and groups, and its Source
//	topic.go     Topic, its states and their order
//	cuts.go      offsets for each partition of a topic
//	configs.go   the topic configs that follow the source
//	commit.go    how a link commits offsets
//	set.go       Set, the parsed value of all keys
//	proposal.go  what a request asks for
//	change.go    the checks of a change against the stored state
//	status.go    what brokers report
//
// A topic goes through these states:
//
//	promote   mirroring → draining → stopping → aborting → syncing → ended
//	failover  mirroring ───────────→ stopping → aborting ──────────→ ended
//	reverse   an ordinary or ended topic → truncating → mirroring
//	rejoin    ended → truncating → mirroring
//
// Kafka's plain requests would leave races, so mirroring gives its own meaning to a few values. A mirror is created in
// one request, or it would be writable in between. It grows through a config, because CreatePartitions names no topic
// id. Its offsets are released by a commit, because OffsetDelete has no generation and would delete those of clients
// too.
//
// Values that a Set returns are shared and never change. To change one, copy it with Next and send its Edits.
package mirror
