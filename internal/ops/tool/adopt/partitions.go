package adopt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// replicaLog is a log, or the copy of a move, of a partition that the export assigns to the node.
type replicaLog struct {
	name      string
	linked    bool // a symbolic link, perhaps to another volume
	topic     *image.Topic
	partition *image.Partition
	oldID     uuid.UUID // the topic id that the conversion replaces, if any
}

// census sorts the subdirectories of a node by what the export says about them.
type census struct {
	current                  map[string]string // paths, by TOPIC-N
	unknown, pending, doomed []string
	foreign, own             int // logs of users' topics that the export lacks, and has
	otherID, newer, twice    []string
	replaceable              []string // those of otherID and newer whose partition is in sync only on other brokers
	lostID                   []string
	epochs                   map[string]int32 // by topic, the leader epoch that an export needs
}

// CheckNode adds what would stop or accompany the conversion of a ZooKeeper-mode broker, which may be running.
// e is nil if the cluster could not be converted.
func (r *Report) CheckNode(ctx context.Context, n Node, e *convert.Export) {
	r.add(Advice, "this broker is in ZooKeeper mode", "Weir starts only after --export and --convert (docs/operate/migration.md)")
	if e == nil {
		r.Skip("the directories, because there is no metadata to compare them with")
		return
	}
	p, err := readPlan(Conversion{Node: n}, e)
	if err != nil {
		r.add(Broken, titleCannotConvert, "%v", err)
		return
	}
	r.checkSettings(p)
	r.checkPartitions(p)
	r.checkBrokerConfigs(n, image.New())
	r.checkOwnership(ctx, n)
	r.checkLogs(ctx, n)
}

// checkPartitions compares the logs with the export, and notes in the plan which ones need a partition.metadata.
func (r *Report) checkPartitions(p *plan) {
	c := &census{current: map[string]string{}, epochs: map[string]int32{}}
	maps.Copy(c.epochs, p.export.LeaderEpochs)
	for _, d := range p.directories {
		entries, err := p.FS.ReadDir(d.path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		for i := 0; err == nil && i < len(entries); i++ {
			err = c.add(p, d, entries[i])
		}
		if err != nil {
			r.add(Broken, titleCannotConvert, "%v", err)
			return
		}
	}
	if c.foreign > c.own && !slices.ContainsFunc(p.directories, func(d *directory) bool { return d.meta.ClusterID != "" }) {
		r.add(Broken, titleCannotConvert, "most logs here are of topics that the export lacks (%s), so it seems to be of another cluster: "+
			"check the address and the chroot in zookeeper.connect. If these logs are leftovers, move them away", abbreviate(c.unknown))
		return
	}
	list := func(s doctor.Severity, title string, names []string, why string) {
		if len(names) > 0 {
			r.add(s, title, "%s: %s", abbreviate(names), why)
		}
	}
	list(Broken, "logs with a later leader epoch than ZooKeeper's", c.newer, "if Kafka has run since the export, export again. "+
		"Otherwise the topic was created again over its logs, or ZooKeeper has lost changes. To keep the records, "+
		adviseExport(convert.Choices{WithoutACLs: p.export.WithoutACLs, LeaderEpochs: c.epochs}))
	for _, path := range c.otherID {
		r.add(Broken, "logs with another topic id than the export's", "if the topic was recreated since the export, export again. "+
			"If only its id has changed, keep the records with: rm %s", cli.Quote(filepath.Join(path, checkpoint.PartitionFile)))
	}
	list(Advice, "refused logs that are out of sync", c.replaceable,
		"if one is left from a deleted topic of the same name, move it away instead; the broker then copies an in-sync replica")
	list(Advice, "logs whose topic has lost its id in ZooKeeper", c.lostID, "they are identified by their names, and get the export's id")
	list(Broken, "partitions with two logs", c.twice, "move the outdated one away")
	list(Broken, "in-sync replicas without a log", c.findMissing(p),
		"an empty replica could be elected. Check log.dirs and the mounts, and return any log that was moved away. "+
			"If the records are lost here, and you accept that, create these directories empty")
	list(Risk, "logs that the export does not assign to this broker", c.unknown, "they are not served; the first start renames them to end in -stray")
	list(Advice, "logs of topics whose deletion was pending", c.pending, "the first start renames them to end in -stray; remove them by hand")
	list(Advice, "logs that Kafka had deleted already", c.doomed, "the node removes them after its start, as Kafka would have")
}

func (c *census) add(p *plan, d *directory, entry fs.DirEntry) error {
	name, linked := entry.Name(), entry.Type()&fs.ModeSymlink != 0
	topicName, index, kind, err := storage.ParseDirName(name)
	// ZooKeeper's own directory, version-2, is named like a log.
	if err != nil || !entry.IsDir() && !linked || name == metalog.PartitionDir || kind == storage.Stray || !p.Config.Broker {
		return nil
	}
	path := filepath.Join(d.path, name)
	if !d.formatted {
		return fmt.Errorf("%s holds the log %s but no %s, so it may be another broker's", d.path, name, checkpoint.MetaFile)
	}
	l := replicaLog{name: name, linked: linked}
	topic, known := p.export.Image.Topic(topicName)
	if known {
		l.topic = topic
		l.partition, _ = topic.Partition(index)
	}
	switch {
	case kind == storage.Deleted:
		c.doomed = append(c.doomed, path)
	case !known && slices.Contains(p.export.Deleted, topicName):
		c.pending = append(c.pending, path)
	case l.partition == nil || !slices.Contains(l.partition.Replicas, p.nodeID):
		if c.unknown = append(c.unknown, path); !known {
			c.foreign++
		}
	default:
		if !strings.HasPrefix(topicName, "__") { // every cluster has these
			c.own++
		}
		if kind == storage.Current {
			if other, twice := c.current[name]; twice {
				c.twice = append(c.twice, other+" and "+path)
			}
			c.current[name] = path
		}
		return c.addAssigned(p, d, l)
	}
	return nil
}

func (c *census) addAssigned(p *plan, d *directory, l replicaLog) error {
	path := filepath.Join(d.path, l.name)
	d.logs = append(d.logs, l)
	refused := false
	switch stored, err := checkpoint.ReadPartitionMetadata(p.FS, filepath.Join(path, checkpoint.PartitionFile)); {
	case errors.Is(err, fs.ErrNotExist):
		d.toStamp = append(d.toStamp, l)
	case err != nil:
		return fmt.Errorf("%w; without this file, the log is identified by its name", err)
	case stored.TopicID != l.topic.ID && p.export.GeneratedIDs[l.topic.Name]: // tools before Kafka 2.8 drop the id when they add partitions
		l.oldID = stored.TopicID
		d.toStamp, c.lostID = append(d.toStamp, l), append(c.lostID, path)
	case stored.TopicID != l.topic.ID:
		c.otherID, refused = append(c.otherID, path), true
	case d.adoption != nil && d.adoption.Stamped[l.name] != "": // an interrupted run may not have synced it
		d.toStamp = append(d.toStamp, l)
	}
	epochs, err := checkpoint.ReadEpochs(p.FS, filepath.Join(path, checkpoint.LeaderEpochFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; without this file, the node rebuilds the epochs from the log", err)
	}
	next := int32(0)
	for _, e := range epochs {
		next = max(next, e.Epoch+1)
	}
	if next > l.partition.LeaderEpoch { // the export has raised ZooKeeper's epoch by one
		c.newer, refused = append(c.newer, path), true
		c.epochs[l.topic.Name] = max(c.epochs[l.topic.Name], next)
	}
	if isr := l.partition.ISR; refused && len(isr) > 0 && !slices.Contains(isr, p.nodeID) {
		c.replaceable = append(c.replaceable, path)
	}
	return nil
}

// findMissing returns the partitions that have had a leader and count this node as in sync, but have no log here.
func (c *census) findMissing(p *plan) (missing []string) {
	for id, partition := range p.export.Image.PartitionsOn(p.nodeID) {
		topic, _ := p.export.Image.TopicByID(id.Topic)
		name := checkpoint.TopicPartition{Topic: topic.Name, Partition: id.Partition}.String()
		if partition.LeaderEpoch > 0 && slices.Contains(partition.ISR, p.nodeID) && c.current[name] == "" {
			missing = append(missing, name)
		}
	}
	return missing
}

// checkStop judges how and when the broker stopped.
func (r *Report) checkStop(p *plan) {
	scan := &logScan{fs: p.FS, oldFormat: map[string]bool{}}
	for _, d := range p.directories {
		if !d.formatted || d.meta.Version > 0 { // an earlier run has checked it
			continue
		}
		r.checkLastRun(p, d)
		_, err := p.FS.Stat(filepath.Join(d.path, checkpoint.CleanShutdownFile))
		if errors.Is(err, fs.ErrNotExist) {
			err = scan.scanEnds(d)
		}
		if err != nil {
			r.add(Broken, titleCannotConvert, "%v", err)
		}
	}
	if topics := slices.Collect(maps.Keys(scan.oldFormat)); len(topics) > 0 {
		r.add(Broken, "an unclean stop with records in message format v0 or v1", "%s: these records have no leader epochs, so replicas could "+
			"diverge unnoticed. Start Kafka, wait until all replicas are in sync, stop it with SIGTERM and export again", abbreviate(topics))
	}
	r.checkUnclean(p)
}

// scanEnds reads the format of the newest records in each log that has other replicas.
func (s *logScan) scanEnds(d *directory) error {
	for _, l := range d.logs {
		if len(l.partition.Replicas) == 1 {
			continue
		}
		entries, err := s.fs.ReadDir(filepath.Join(d.path, l.name))
		if err != nil {
			return err
		}
		const newest = 2 // the active segment may be empty
		segments := slices.DeleteFunc(entries, func(e fs.DirEntry) bool { _, ok := segment.ParseLogName(e.Name()); return !ok })
		for _, e := range segments[max(0, len(segments)-newest):] {
			path := filepath.Join(d.path, l.name, e.Name())
			var failed *fs.PathError
			if err := s.scanSegment(path, l.topic.Name); errors.As(err, &failed) { // recovery removes a torn write
				return err
			}
		}
	}
	return nil
}

// checkUnclean warns of replicas that could be elected before the in-sync ones have started.
func (r *Report) checkUnclean(p *plan) {
	effective, topics := config.NewEffective(p.Static, p.clusterSettings(), nil), map[string]bool{}
	for _, d := range p.directories {
		for _, l := range d.logs {
			value, set := p.export.Image.Configs(image.ResourceTopic, l.topic.Name)[config.KeyUnclean]
			if !slices.Contains(l.partition.ISR, p.nodeID) && (config.IsTrue(value) || !set && effective.Bool(config.KeyUnclean)) {
				topics[l.topic.Name] = true
			}
		}
	}
	if len(topics) > 0 {
		r.add(Risk, "replicas that are out of sync and may be elected", "%s: unclean elections are on, so start the brokers "+
			"in the reverse order of their stops", abbreviate(slices.Collect(maps.Keys(topics))))
	}
}
