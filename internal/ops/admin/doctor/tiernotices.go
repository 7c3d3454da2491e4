package doctor

import "weir/internal/common/base/notice"

var tierNoticeRules = []noticeRule{
	{
		kind: notice.RemoteStoreUnusable, severity: Risk, state: true, title: "the store of tiered storage cannot be used: %s",
		effect: "nothing is uploaded, so the local disks fill, and remote records cannot be read",
		fix:    "correct the address or the credentials, create the bucket, or bring the store back",
	},
	{
		kind: notice.RemoteCopyFailed, severity: Risk, title: "segments of %s cannot be copied to remote storage",
		effect: "they and all later ones stay on the local disks",
		fix:    "remove the cause that is named",
	},
	{
		kind: notice.RemoteDeleteFailed, title: "remote segments of %s cannot be deleted",
		effect: "their objects stay in the store, and consumers no longer see them",
		fix:    "remove the cause, such as credentials that may not delete",
		refine: adviseOnKeptObjects,
	},
	{
		kind: notice.RemoteMetadataUnavailable, severity: Risk, title: "tiered storage waits for %s",
		effect: "nothing is uploaded or deleted for the partitions that it describes, and their remote records may be unreadable",
		fix:    "bring its replicas back, or allow the brokers to read and write it",
	},
	{
		kind: notice.RemoteMetadataDamaged, severity: Risk, lasting: true, title: "%s has lost records or has invalid ones",
		effect: "remote segments may be unknown; their objects are kept",
		fix:    "let only brokers write to it; weir restore --rehearse can read the topics on a spare node",
	},
	{
		kind: notice.RemoteSegmentsUnknown, severity: Risk, state: true, title: "old records of %s are in neither tier",
		effect: "consumers skip them, or wait if they are the oldest; their objects may still be in the store",
		fix:    "read them on a spare node with weir restore --rehearse, or give them up with kafka-delete-records",
	},
	{
		kind: notice.RemoteOrphans, state: true, title: "remote segments of a deleted topic are left over: %s",
		effect: "they take space in the store, and no broker will delete them",
		fix:    "delete the objects whose names have that topic id, unless you want to restore the topic",
	},
	{
		kind: notice.RemoteLeaseFailing, state: true, title: "the lease in %s cannot be renewed",
		effect: "this cluster and one that is restored from the same store could delete each other's objects",
		fix:    "allow the brokers to read and write everything below the store's prefix",
	},
	{
		kind: notice.RemoteRehearsal, state: true, title: "this cluster is a rehearsal of a restore from %s",
		effect: "it uploads nothing, and cannot become the real cluster",
		fix:    "to recover, format new nodes and run weir restore without --rehearse",
	},
	{
		kind: notice.RemoteTailLost, severity: Risk, lasting: true, title: "a partition of %s has lost the records that were not uploaded",
		effect: "its leader's log was empty and continues after the remote segments, so new records reuse the lost offsets",
		fix:    "produce the records again, and keep more than one replica in sync",
	},
}
