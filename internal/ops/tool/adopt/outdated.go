package adopt

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/addon/zookeeper/source"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// An outdated export brings back old ISRs, retention settings and ACLs, and hands out producer ids a second time. Leader epochs
// do not show every one: a sole replica restarts in the same epoch, and settings and ACLs change without any.

const (
	keyConnect     = "zookeeper.connect"
	originResource = meaning.ExportOriginResource
)

// Origin says where and when an export was made. It is stored in the file, because a copy has a later time, but is not part of
// the digest.
type Origin struct {
	Connect string // zookeeper.connect
	Time    time.Time
}

func (o Origin) record() records.Versioned {
	return image.ConfigRecord(image.Resource{Name: originResource}, strconv.FormatInt(o.Time.UnixMilli(), 10), &o.Connect)
}

// cutOrigin takes the origin off the front of a file's records.
func cutOrigin(recs []records.Versioned) (Origin, []records.Versioned) {
	if len(recs) == 0 {
		return Origin{}, recs
	}
	if r, ok := recs[0].Record.(*records.ConfigRecord); ok && r.ResourceName == originResource && r.Value != nil {
		if ms, err := strconv.ParseInt(r.Name, 10, 64); err == nil {
			return Origin{Connect: *r.Value, Time: time.UnixMilli(ms)}, recs[1:]
		}
	}
	return Origin{}, recs
}

// CheckExport refuses an export that differs from what ZooKeeper holds now. A node whose settings have no zookeeper.connect
// asks at the export's origin. ZooKeeper need not be reachable, because Weir's controllers may have replaced it.
func (r *Report) CheckExport(ctx context.Context, c Cluster, e *convert.Export, origin Origin) {
	skip := func(why string) {
		r.add(Advice, "the export was not compared with ZooKeeper", "%s. If Kafka has run since the export, undo all conversions and export again", why)
	}
	own := c.Settings[keyConnect] != ""
	if !own {
		c.Settings = map[string]string{keyConnect: origin.Connect}
	}
	connect := config.OneLine(c.Settings[keyConnect])
	var tree *convert.Node
	session, err := openQuietly(ctx, c)
	if err == nil {
		defer session.Close()
		tree, err = session.Read()
	}
	switch {
	case ctx.Err() != nil:
		r.add(Broken, titleCannotConvert, "interrupted")
		return
	case err != nil:
		skip(err.Error())
		return
	case tree.Children["cluster"] == nil:
		skip(connect + " holds no cluster")
		return
	}
	result := convert.Convert(tree, convert.Options{Chroot: e.Chroot, Settings: e.Settings, Choices: e.Choices})
	now := result.Export
	if now != nil {
		now.TimestampMs = e.TimestampMs // it also moves with znodes that are not converted
	}
	const title, remedy = "the export is outdated", "undo all conversions and export again. If Weir has started already, stop ZooKeeper instead"
	switch other := now != nil && now.ClusterID != e.ClusterID; {
	case other && !own: // on this machine, a name such as localhost may mean another server
		skip(connect + " holds another cluster")
	case other:
		r.add(Broken, titleCannotConvert, "%s holds the cluster %s, but the export is of cluster %s", connect, now.ClusterID, config.OneLine(e.ClusterID))
	case len(result.LiveBrokers) > 0:
		r.add(Broken, title, "the brokers %s are running in ZooKeeper mode: stop them, %s", abbreviate(result.LiveBrokers), remedy)
	case now == nil || now.Digest() != e.Digest():
		r.add(Broken, title, "the metadata at %s has changed since: %s", connect, remedy)
	case !c.KeepsZooKeeper:
		r.checkOtherUsers(session, result)
	}
}

// openQuietly returns as an error what would otherwise be a finding.
func openQuietly(ctx context.Context, c Cluster) (*source.Session, error) {
	var attempt Report
	if session := attempt.openSession(ctx, c); session != nil {
		return session, nil
	}
	last := attempt.findings[len(attempt.findings)-1]
	return nil, fmt.Errorf("%s: %s", last.title, strings.TrimSuffix(last.why, "."))
}

// checkLastRun looks at the files that a broker writes while it runs and when it stops. Copying a directory changes their times
// too, so they are no proof.
func (r *Report) checkLastRun(p *plan, d *directory) {
	const clockSkew = time.Minute
	for _, name := range []string{checkpoint.CleanShutdownFile, checkpoint.HighWatermarkFile, checkpoint.RecoveryPointFile} {
		info, err := p.FS.Stat(filepath.Join(d.path, name))
		if err == nil && !p.ExportedAt.IsZero() && info.ModTime().Sub(p.ExportedAt) > clockSkew {
			r.add(Risk, "the export may be outdated", "by the time of its files, the broker on %s stopped after the export was made. "+
				"If any broker has run since then, undo all conversions and export again", d.path)
			return
		}
	}
}
