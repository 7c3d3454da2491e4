package adopt

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"weir/internal/admin/doctor"
	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/zookeeper/convert"
	"weir/internal/zookeeper/discover"
	"weir/internal/zookeeper/source"
)

// Cluster is a ZooKeeper-mode cluster, as one of its brokers reaches it.
type Cluster struct {
	FS       vfs.FS
	Settings map[string]string // the broker's server.properties, with overrides
	Host     config.Host       // for the JAAS file and ZooKeeper's Java properties
}

// IsWeir reports whether Weir's controllers listen at zookeeper.connect.
func IsWeir(ctx context.Context, c Cluster) bool {
	connect, err := discover.Parse(c.Settings[keyConnect])
	return err == nil && slices.ContainsFunc(connect.Servers, func(server string) bool {
		status, err := discover.Status(ctx, server)
		version, _, _ := strings.Cut(status, "\n")
		return err == nil && strings.Contains(strings.ToLower(version), "weir")
	})
}

// CheckCluster adds what a conversion would refuse, leave out or change. The brokers may be running.
// It returns nil if the cluster cannot be converted.
func (r *Report) CheckCluster(ctx context.Context, c Cluster) *convert.Export {
	session := r.openSession(ctx, c)
	if session == nil {
		return nil
	}
	defer session.Close()
	tree := r.readTree(session)
	if tree == nil {
		return nil
	}
	return r.convertTree(session, tree, c).Export
}

// ExportCluster writes the metadata of a stopped cluster to a file, and returns it. It returns nil if it refused.
func (r *Report) ExportCluster(ctx context.Context, c Cluster, path string) *convert.Export {
	r.outcome = "Stop: the export is not complete."
	session := r.openSession(ctx, c)
	if session == nil {
		return nil
	}
	defer session.Close()
	// ZooKeeper has no snapshot read. Two equal readings show the tree as it was between them.
	var trees [2]*convert.Node
	for i := range trees {
		if trees[i] = r.readTree(session); trees[i] == nil {
			return nil
		}
	}
	return r.exportTree(r.convertTree(session, trees[1], c), trees, c, path)
}

func (r *Report) exportTree(result convert.Result, trees [2]*convert.Node, c Cluster, path string) *convert.Export {
	if len(result.LiveBrokers) > 0 {
		r.add(Broken, "brokers are running", "%s: stop them with SIGTERM; a killed broker stays registered until its ZooKeeper session expires",
			abbreviate(result.LiveBrokers))
		return nil
	}
	if znode, changed := convert.Changed(trees[0], trees[1]); changed {
		r.add(Broken, "ZooKeeper changed during the export", "%s: stop every broker, consumer and tool that writes to it, and try again", znode)
		return nil
	}
	if result.Export == nil {
		return nil
	}
	err := writeExport(c.FS, path, result.Export, c.Settings[keyConnect])
	if err == nil && len(result.Offsets) > 0 {
		if err = writeOffsets(c.FS, path+offsetsSuffix, result.Offsets); err == nil {
			r.add(Advice, "offsets of the old consumers", "they are in %s", path+offsetsSuffix)
		}
	}
	if err != nil {
		r.add(Broken, "the export cannot be written", "%v", err)
		return nil
	}
	r.outcome = fmt.Sprintf("Exported to %s. Keep the brokers stopped, and convert every node with this file.", path)
	return result.Export
}

const titleUnreadable = "ZooKeeper cannot be read"

func (r *Report) openSession(ctx context.Context, c Cluster) *source.Session {
	settings, err := source.NewSettings(c.Settings, c.Host, slog.New(r.LogHandler()))
	if err != nil {
		r.add(Broken, titleUnreadable, "%v", err)
		return nil
	}
	if !settings.UsesTLS() && IsWeir(ctx, c) {
		r.add(Broken, "this is not a ZooKeeper", "Weir's controllers listen at %s, so there is nothing to convert", strings.Join(settings.Servers, ","))
		return nil
	}
	session, err := source.Open(ctx, settings)
	if err != nil {
		r.add(Broken, titleUnreadable, "%v", err)
	}
	return session
}

func (r *Report) readTree(session *source.Session) *convert.Node {
	tree, err := session.Read()
	if err != nil {
		r.add(Broken, titleUnreadable, "%v", err)
	}
	return tree
}

func (r *Report) convertTree(session *source.Session, tree *convert.Node, c Cluster) convert.Result {
	result := convert.Convert(tree, convert.Options{Chroot: session.Chroot(), Settings: c.Settings})
	severities := [...]doctor.Severity{convert.Advice: Advice, convert.Risk: Risk, convert.Blocker: Broken}
	for _, f := range result.Findings {
		items := strings.Join(f.Items, "; ")
		if f.Severity == convert.Advice { // these need no action, and may concern every partition
			items = abbreviate(f.Items)
		}
		r.add(severities[f.Severity], f.Title, "%s: %s", items, f.Effect)
	}
	if tree.Children["cluster"] == nil {
		if found := session.FindChroots(); len(found) > 0 {
			r.add(Broken, "the chroot is wrong", "this ZooKeeper holds a cluster under %s", abbreviate(found))
		}
	}
	if e := result.Export; e != nil {
		r.summary = fmt.Sprintf("cluster %s: topics %d, partitions %d, ACLs %d, running brokers %d", e.ClusterID,
			e.Image.NumTopics(), e.Image.NumPartitions(), e.Image.ACLs().Len(), len(result.LiveBrokers))
	}
	return result
}
