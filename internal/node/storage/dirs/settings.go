package dirs

import "weir/internal/common/config"

// WithSettings returns o with the configured directories and settings.
func (o Options) WithSettings(c *config.Effective, n *config.Node) Options {
	o.LogDirs, o.MetadataDir, o.NodeID = n.LogDirs, n.MetadataDir, n.NodeID
	o.RecoveryThreads, o.Cordoned = int(c.Int("num.recovery.threads.per.data.dir")), CordonedOf(c)
	return o
}

// CordonedOf returns the configured value for SetCordoned, which may change while the node runs.
func CordonedOf(c *config.Effective) []string { return c.List("cordoned.log.dirs") }
