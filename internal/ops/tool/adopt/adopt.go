// Package adopt is weir adopt: it reports whether Weir can take over a node of Apache Kafka, and what would stop working.
// The check takes no lock and writes nothing, so Kafka may be running on the directories.
//
//	report.go    findings, the verdict and their output
//	metadata.go  features, plug-ins and stored configurations
//	logs.go      old message formats
//	login.go     a dedicated controller's login at the brokers
//	owner.go     file ownership and permissions
//
// A cluster in ZooKeeper mode is exported once, and each node is converted with that export:
//
//	cluster.go     checking and exporting ZooKeeper's tree; exportfile.go: the export's file
//	outdated.go    whether the cluster has changed since the export
//	plan.go        whose the directories are, and how far a conversion has come
//	partitions.go  the logs, compared with the export
//	settings.go    the settings that must reach the controllers
//	convert.go     the writes and their order; undo.go: the way back
//	epochs.go      the leader epochs of a topic that was created again over its logs
//	kraftfile.go   a broker's file for KRaft mode
//
// What makes a start fail is decided by the server's own checks, which the caller passes in.
package adopt

import (
	"context"
	"errors"
	"io/fs"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
)

// Node is a node to examine.
type Node struct {
	FS     vfs.FS
	Static *config.Static
	Config *config.Node
	User   User
	// CheckStart returns the server's reasons not to start on the stored metadata.
	CheckStart func(*image.Image) []error
	// LoadBrokerLogin tries to load the keys and the login for the inter-broker listener. It may be nil.
	LoadBrokerLogin func() error
}

// Examine adds the findings about a node's directories. It returns an error only when ctx ends.
func (r *Report) Examine(ctx context.Context, n Node) error {
	img := image.New()
	if stored, err := readMetadata(n); err != nil {
		r.add(Broken, "the metadata log cannot be read", "%v", err)
	} else {
		img = stored.Image
	}
	for _, err := range n.CheckStart(img) {
		r.Refuse(err)
	}
	r.describe(n, img)
	r.checkFeatures(img)
	r.checkRanges(img)
	r.checkLoginAtRegistered(n, img)
	r.checkBrokerConfigs(n, img)
	r.checkTopicConfigs(n, img)
	r.checkOwnership(ctx, n)
	r.checkLogs(ctx, n)
	return ctx.Err()
}

// readMetadata retries when a file disappears, because a running node deletes old snapshots and segments.
func readMetadata(n Node) (stored *metalog.Stored, err error) {
	const attempts = 3
	for range attempts {
		if stored, err = metalog.Inspect(n.FS, n.Config.MetadataDir, uuid.Zero); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return stored, err
}
