package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/cli"
	"weir/internal/metadata/hold"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/cutover"
	"weir/internal/mirror/survey"
)

const (
	keyTombstones = "delete.retention.ms"
	century       = "3153600000000"
)

// isTooLate reports whether a broker of Weir 0.5 has stopped at a hole, because the copy has taken longer than
// delete.retention.ms. It does not know that a backup drops no tombstones meanwhile.
func isTooLate(p survey.Partition) bool {
	return cutover.HasGap(p) && p.Status.Stop.Cause == mirror.Tombstones
}

// acceptHoles lets such partitions continue.
func (s *session) acceptHoles(ctx context.Context) error {
	var resumed []mirror.Topic
	for _, t := range s.view.Mirrors(s.link) {
		hasStopped := func(p survey.Partition) bool { return t.Current(p) != nil && isTooLate(p) }
		if t.Mirror.State == mirror.Mirroring && slices.ContainsFunc(t.Partitions, hasStopped) {
			resumed = append(resumed, *cutover.Resume(t, true))
		}
	}
	if len(resumed) == 0 {
		return nil
	}
	_, err := cutover.Store(ctx, s.reader, nil, resumed)
	return err
}

// restoreTombstoneRetention replaces the value with which Weir 0.5 created the topics, if it began this restore.
func (s *session) restoreTombstoneRetention(ctx context.Context) error {
	var names []string
	for _, t := range s.plan.Topics {
		names = append(names, t.Name)
	}
	var current map[string]client.ConfigValues
	err := s.retry(ctx, func() (err error) {
		current, err = s.client.TopicConfigs(ctx, client.AnyNode, names, keyTombstones)
		return err
	})
	if err != nil {
		return err
	}
	for _, t := range s.plan.Topics {
		if current[t.Name][keyTombstones] != century {
			continue
		}
		edit := client.Unset(keyTombstones)
		if value, isSet := t.Configs[keyTombstones]; isSet {
			edit = client.Set(keyTombstones, value)
		}
		err := s.client.Alter(ctx, client.TopicResource(t.Name), edit)
		what := fmt.Sprintf("%s=%s of topic %s", keyTombstones, *cmp.Or(edit.Value, new("<default>")), t.Name)
		if err := s.noteRefusal(what, err); err != nil {
			return err
		}
	}
	return nil
}

// readLegacyHolds reads the groups in which Weir 0.5 left the work for --finish.
func (s *session) readLegacyHolds(ctx context.Context) (hold.Set, error) {
	listed, err := group.List(ctx, s.client, group.Filter{})
	if err != nil {
		return nil, fmt.Errorf("the groups cannot be listed: %w", err)
	}
	var ids []string
	for _, l := range listed {
		if strings.HasPrefix(l.ID, hold.LegacySharePrefix) {
			ids = append(ids, l.ID)
		}
	}
	holds := hold.Set{}
	for _, id := range append(ids, hold.LegacyGroup) { // a listing can miss a group during a failover
		commits, err := group.Committed(ctx, s.client, id)
		if err != nil {
			return nil, fmt.Errorf("group %q cannot be read: %w", id, err)
		}
		for _, p := range group.Sorted(commits) {
			t := s.view.Topic(p.Topic)
			if t == nil || !s.isChosen(t) {
				continue
			}
			offset := hold.Start{Group: id, Partition: p.Partition, Offset: commits[p].Offset}
			isValid := holds.AddLegacy(t.ID, offset, commits[p].Metadata)
			if !isValid {
				s.Printf("Warning: the offset of group %q in %s is left out, because it was overwritten or belongs "+
					"to an earlier topic. Check the topic's retention yourself.\n", id, p)
			}
		}
	}
	return holds, nil
}

// deleteLegacyHold leaves the emptied group to expire.
func (s *session) deleteLegacyHold(ctx context.Context, id string, p client.Partition) error {
	req := &kmsg.OffsetDeleteRequest{Group: id, Topics: []kmsg.OffsetDeleteRequestTopic{{
		Topic: p.Topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: p.Partition}},
	}}}
	_, err := client.SendWhole[kmsg.Response](ctx, s.client, "deleteConsumerGroupOffsets", client.Routed, req)
	if err != nil {
		return fmt.Errorf("the offset of group %q in %s cannot be deleted: %w", id, p, err)
	}
	return nil
}

// checkBrokers returns why a consumer that gets ahead of the copy may be reset, or nil if all brokers let it wait.
// It gives a silent broker time to respond, or to be fenced.
func (s *session) checkBrokers(ctx context.Context) error {
	if s.letsReadersWait {
		return nil
	}
	isSilent := func(b survey.Broker) bool { return b.Err != nil }
	isOld := func(b survey.Broker) bool { return b.Err == nil && !b.LetsReadersWait }
	deadline := time.Now().Add(readTimeout)
	isDecided := func() bool {
		brokers := s.view.Brokers
		return slices.ContainsFunc(brokers, isOld) || !slices.ContainsFunc(brokers, isSilent) ||
			time.Now().After(deadline)
	}
	if !isDecided() {
		if err := s.await(ctx, func() (bool, error) { return isDecided(), nil }); err != nil {
			return fmt.Errorf("the brokers cannot be read: %w", err)
		}
	}
	var causes []string
	for _, b := range s.view.Brokers {
		if isOld(b) {
			causes = append(causes, fmt.Sprintf("broker %d is older than Weir 0.7", b.ID))
		} else if isSilent(b) {
			causes = append(causes, fmt.Sprintf("the release of broker %d is unknown (%v)", b.ID, b.Err))
		}
	}
	if len(causes) > 0 {
		return errors.New(cli.Some(causes))
	}
	s.letsReadersWait = true
	return nil
}
