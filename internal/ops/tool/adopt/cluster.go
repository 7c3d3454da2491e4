package adopt

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/addon/zookeeper/discover"
	"weir/internal/addon/zookeeper/source"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// Cluster is a ZooKeeper-mode cluster, as one of its brokers reaches it.
type Cluster struct {
	FS       vfs.FS
	Settings map[string]string // the broker's server.properties, with overrides
	Host     config.Host       // for the JAAS file and ZooKeeper's Java properties
	Choices  convert.Choices
	// KeepsZooKeeper is set for a node with a KRaft file, whose controllers do not take ZooKeeper's place.
	KeepsZooKeeper bool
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
	result := r.convertTree(session, tree, c)
	r.checkAbsentBrokers(result)
	return result.Export
}

// checkAbsentBrokers names the brokers that have replicas and are missing from a running cluster.
func (r *Report) checkAbsentBrokers(result convert.Result) {
	if result.Export == nil || len(result.LiveBrokers) == 0 {
		return
	}
	assigned := map[int32]bool{}
	for topic := range result.Export.Image.Topics() {
		for _, p := range topic.Partitions() {
			for _, id := range p.Replicas {
				assigned[id] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(assigned)) {
		if !slices.Contains(result.LiveBrokers, fmt.Sprint(id)) {
			r.add(Risk, "brokers that have replicas and are not running", "after a power cut, partitions would wait for broker %d. Convert it too. "+
				"If it is permanently gone, give up any records that only it has, after the start: weir cluster unregister %s --id %[1]d", id, serverFlag)
		}
	}
}

// checkOtherUsers warns against stopping a ZooKeeper that holds more than this cluster.
func (r *Report) checkOtherUsers(session *source.Session, result convert.Result) {
	others, err := session.FindNeighbours()
	if err != nil {
		r.Skip("whether other systems use this ZooKeeper: " + err.Error())
	}
	if others = append(others, result.Foreign...); len(others) > 0 {
		r.add(Risk, "other systems may use this ZooKeeper", "%s: Weir does not serve these znodes. If any is in use, leave ZooKeeper running, "+
			`and convert the brokers with files from --kraft (docs/operate/migration.md, "Without ZooKeeper's machines")`, abbreviate(others))
	}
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
			r.add(Advice, "offsets of the old consumers", "after the start, and before the consumers run, import those that the groups lack: "+
				"weir consumer-groups %s --reset-offsets --from-file %s --execute", serverFlag, cli.Quote(path+offsetsSuffix))
		}
	}
	if err != nil {
		r.add(Broken, "the export cannot be written", "%v", err)
		return nil
	}
	r.outcome = fmt.Sprintf("Exported to %s. Keep the brokers stopped, and convert every node with this file.", path)
	return result.Export
}

const (
	titleUnreadable = "ZooKeeper cannot be read"
	serverFlag      = "--bootstrap-server HOST:PORT"
)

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
	result := convert.Convert(tree, convert.Options{Chroot: session.Chroot(), Settings: c.Settings, Choices: c.Choices})
	severities := [...]doctor.Severity{convert.Advice: Advice, convert.Risk: Risk, convert.Blocker: Broken}
	for _, f := range result.Findings {
		items := strings.Join(f.Items, "; ")
		if f.Severity == convert.Advice { // these need no action, and may concern every partition
			items = abbreviate(f.Items)
		}
		r.add(severities[f.Severity], f.Title, "%s: %s", items, f.Effect)
	}
	if tree.Children["cluster"] != nil {
		r.checkOtherUsers(session, result)
	} else if found := session.FindChroots(); len(found) > 0 {
		r.add(Broken, "the chroot is wrong", "this ZooKeeper holds a cluster under %s", abbreviate(found))
	}
	if e := result.Export; e != nil {
		r.summary = fmt.Sprintf("cluster %s: topics %d, partitions %d, ACLs %d, running brokers %d", e.ClusterID,
			e.Image.NumTopics(), e.Image.NumPartitions(), e.Image.ACLs().Len(), len(result.LiveBrokers))
	}
	return result
}
