package broker

import (
	"context"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/topicset"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// A registration says what the logs have kept of the last run. Until it succeeds, the image has the
// registration of that run.

// findPreviousEpoch returns the broker epoch of the last run if it stopped cleanly and no record of it is missing,
// and otherwise -1.
func (b *Broker) findPreviousEpoch() int64 {
	img := b.image()
	last, registered := img.Broker(b.o.Node.NodeID)
	if !registered {
		return b.verdict.PreviousEpoch
	}
	return b.verdict.EpochFor(listUsedDirs(img, last))
}

// listUsedDirs returns the directories of a broker's last run.
func listUsedDirs(img *image.Image, last *image.Broker) []uuid.UUID {
	used := slices.Clone(last.Dirs)
	for _, p := range img.PartitionsOn(last.ID) { // the registration no longer lists a directory that has failed
		if dir := p.Directory(last.ID); !slices.Contains(used, dir) {
			used = append(used, dir)
		}
	}
	return used
}

// checkRestorePlan fails if this broker and its cluster were not restored from a backup in the same way.
func (b *Broker) checkRestorePlan() error {
	return format.CheckPlan(b.image(), b.o.Node.NodeID, b.plan)
}

// listRegisteredFeatures returns the features of the registration.
func (b *Broker) listRegisteredFeatures() []image.FeatureRange {
	img := b.image()
	features := append(format.Registered(b.served(), img), b.state.partitions.Features...)
	features = append(features, policy.ValidationFeature())
	if file, isUsable := policy.FileFeature(config.NewEffective(b.o.Static, nil, nil), b.o.Static.Raw); isUsable {
		features = append(features, file)
	}
	if b.o.Static.Registry() {
		features = append(features, policy.RegistryFeature())
	}
	if flushed, listed := image.FlushedFeature(b.findFlushedTopics(img)); listed {
		features = append(features, flushed)
	}
	return features
}

// awaitsRecovery reports whether a recovery may still refute that this broker has every record.
func (b *Broker) awaitsRecovery() bool {
	return !b.dirs.AllLoaded() && !b.findMarkedTopics(b.image()).IsEmpty()
}

// findMarkedTopics returns the topics of which the directories say that they have every acknowledged record.
func (b *Broker) findMarkedTopics(img *image.Image) topicset.Set {
	last, registered := img.Broker(b.o.Node.NodeID)
	if !registered {
		return topicset.Set{}
	}
	return b.dirs.FlushedTopics(dirs.Registration{
		Epoch: last.Epoch, Incarnation: last.Incarnation, InControlledShutdown: last.InControlledShutdown,
		Dirs: last.Dirs, Used: listUsedDirs(img, last),
	})
}

// findFlushedTopics returns the topics whose replicas here keep their place although the last stop was not clean.
// There are none if a log of one of them is missing.
func (b *Broker) findFlushedTopics(img *image.Image) topicset.Set {
	self := b.o.Node.NodeID
	last, registered := img.Broker(self)
	if !registered || last.Epoch == b.findPreviousEpoch() {
		return topicset.Set{}
	}
	flushed := b.findMarkedTopics(img)
	var replaced []string
	for id := range img.PartitionsOn(self) {
		t, _ := img.TopicByID(id.Topic)
		name := checkpoint.TopicPartition{Topic: t.Name, Partition: id.Partition}
		if flushed.Has(t.Name) && (b.dirs.FormerEnd(name) > 0 || b.dirs.IsMissing(name)) {
			return topicset.Set{}
		}
		// The log of another topic is about to be set aside, which leaves this replica empty.
		if log, _ := b.dirs.Log(name); log != nil && !log.TopicID().IsZero() && log.TopicID() != t.ID {
			replaced = append(replaced, t.Name)
		}
	}
	return flushed.Intersect(topicset.AllExcept(replaced...))
}

// noteStoppingFor bounds the wait for the directories, because a broker is often stopped for a disk that hangs.
const noteStoppingFor = time.Second

// noteStopping precedes a controlled shutdown, so that a crash during it is not taken for a restored snapshot.
func (b *Broker) noteStopping(ctx context.Context) {
	online := b.dirs.Dirs()
	noted := make(chan struct{})
	clock.Go(b.clock, func() {
		defer close(noted)
		clock.All(b.clock, len(online), len(online), func(i int) { online[i].NoteStopping() })
	})
	clock.WaitAtMost(ctx, b.clock, noted, noteStoppingFor)
}
