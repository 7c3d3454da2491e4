package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
)

const (
	groupsPerRequest = 100
	// concurrency is how many requests about groups overlap, so that their round trips do not add up.
	concurrency = 16
	// shareProtocol is the protocol type of share groups.
	shareProtocol = "share"
)

// callSource sends req to a broker of the source.
func callSource[R kmsg.Response](ctx context.Context, r *runner, broker int32, req kmsg.Request) (res R, err error) {
	got, err := r.client.Do(ctx, broker, req)
	if err != nil {
		return res, sourceError{fmt.Errorf("%s at the source: %w", kmsg.NameForKey(req.Key()), err)}
	}
	r.mu.Lock() // requests overlap
	defer r.mu.Unlock()
	r.next.contact = r.o.Clock.Now()
	return got.(R), nil
}

// atSource returns a client that sends its requests through callSource.
func (r *runner) atSource(broker int32) query.Client {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return callSource[kmsg.Response](ctx, r, broker, req)
	}
}

// hasOfflineOffsets reports whether the source has groups that no broker lists. Its ACLs may hide that.
func hasOfflineOffsets(meta *kmsg.MetadataResponse) bool {
	return slices.ContainsFunc(meta.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic != nil && *t.Topic == groupruntime.OffsetsTopic &&
			slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 })
	})
}

// listGroups returns the source's brokers that list each selected group. A group that moves can be listed twice.
func (r *runner) listGroups(ctx context.Context, x *round, failed *failures) map[string][]int32 {
	listed := map[string][]int32{}
	x.shares = map[string]bool{}
	for name := range r.groups.committed { // no broker may list it now
		x.shares[name] = r.groups.shares[name]
	}
	brokers := r.client.Brokers()
	responses, errs := make([]*kmsg.ListGroupsResponse, len(brokers)), make([]error, len(brokers))
	clock.All(r.o.Clock, len(brokers), concurrency, func(i int) {
		responses[i], errs[i] = callSource[*kmsg.ListGroupsResponse](ctx, r, brokers[i], kmsg.NewPtrListGroupsRequest())
	})
	for i, broker := range brokers {
		res, err := responses[i], errs[i]
		if err == nil && res.ErrorCode != 0 {
			err = sourceError{kerr.ErrorForCode(res.ErrorCode)}
		}
		if err != nil {
			failed.add(fmt.Errorf("list the groups of the source's broker %d: %w", broker, err))
			continue
		}
		for _, g := range res.Groups {
			if x.link.SelectsGroup(g.Group) {
				listed[g.Group], x.shares[g.Group] = append(listed[g.Group], broker), g.ProtocolType == shareProtocol
			}
		}
	}
	if r.groups.offsetsOffline {
		failed.add(errors.New("a partition of the source's " + groupruntime.OffsetsTopic + " has no leader"))
	}
	if failed.err() == nil {
		failed.add(r.checkHidden(ctx, x, len(listed)))
	}
	if failed.err() == nil && len(x.topics.Final) > 0 {
		failed.add(r.confirmBrokers(ctx, brokers))
	}
	return listed
}

// findGroups returns the selected groups by their coordinator. It also looks for the groups that had offsets in the last round,
// because no broker lists a group while its coordinator changes.
func (r *runner) findGroups(ctx context.Context, x *round, failed *failures) map[int32][]string {
	listed := r.listGroups(ctx, x, failed)
	for name := range r.groups.committed {
		if _, ok := listed[name]; !ok && x.link.SelectsGroup(name) && failed.count == 0 {
			listed[name] = nil
		}
	}
	byBroker := map[int32][]string{}
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if brokers := listed[name]; len(brokers) == 1 {
			byBroker[brokers[0]] = append(byBroker[brokers[0]], name)
			continue
		}
		broker, err := r.findCoordinator(ctx, name, listed[name])
		if err == nil {
			byBroker[broker] = append(byBroker[broker], name)
			continue
		}
		failed.addFor("find the source's coordinator of group", name, err)
		if isDenied(err) {
			delete(r.groups.committed, name) // the source no longer shares it
		}
		if errors.As(err, new(sourceError)) && !errors.As(err, new(*kerr.Error)) { // each further group would wait for the same timeout
			break
		}
	}
	return byBroker
}

// readOffsets returns the offsets in mirrors of each group whose offsets could be read. For final topics they must be stable, which
// means that no transaction is about to change them. Otherwise the last committed ones do, or a busy group would never be copied.
func (r *runner) readOffsets(ctx context.Context, x *round, failed *failures) map[string][]plan.Offset {
	out := map[string][]plan.Offset{}
	byBroker := r.findGroups(ctx, x, failed)
	brokers := slices.Sorted(maps.Keys(byBroker))
	rows, errs := make([][]kmsg.OffsetFetchResponseGroup, len(brokers)), make([]error, len(brokers))
	clock.All(r.o.Clock, len(brokers), concurrency, func(i int) {
		plain, shared := splitShares(byBroker[brokers[i]], x.shares)
		if len(plain) > 0 {
			rows[i], errs[i] = r.fetchAllOffsets(ctx, brokers[i], plain, len(x.topics.Final) > 0)
		}
		more, err := r.fetchShareOffsets(ctx, brokers[i], shared)
		rows[i], errs[i] = append(rows[i], more...), cmp.Or(errs[i], err)
	})
	for i := range brokers {
		failed.add(errs[i])
		for _, g := range rows[i] {
			if err := checkGroup(&g, x.mirrors); err != nil {
				failed.addFor("read the offsets of group", g.Group, sourceError{err})
			} else {
				out[g.Group] = plan.MirroredOffsets(x.mirrors, g.Topics)
			}
		}
	}
	return out
}

// fetchAllOffsets returns a row for each of a broker's groups, or for some and an error. The first response shows how many groups
// the broker takes at once.
func (r *runner) fetchAllOffsets(ctx context.Context, broker int32, names []string, stable bool) ([]kmsg.OffsetFetchResponseGroup, error) {
	all, err := r.fetchOffsets(ctx, broker, names[:min(len(names), groupsPerRequest)], stable)
	if err != nil {
		return nil, err
	}
	for wave := range slices.Chunk(slices.Collect(slices.Chunk(names[len(all):], len(all))), concurrency) {
		rows, errs := make([][]kmsg.OffsetFetchResponseGroup, len(wave)), make([]error, len(wave))
		clock.All(r.o.Clock, len(wave), concurrency, func(i int) { rows[i], errs[i] = r.fetchOffsets(ctx, broker, wave[i], stable) })
		if all = append(all, slices.Concat(rows...)...); cmp.Or(errs...) != nil {
			return all, cmp.Or(errs...)
		}
	}
	if len(all) < len(names) { // an older release of Kafka has replaced the broker
		return all, errAgain
	}
	return all, nil
}

// checkGroup returns the first error that matters. It removes the unstable offsets of topics that are not final.
func checkGroup(g *kmsg.OffsetFetchResponseGroup, topics map[string]plan.Mirror) error {
	if g.ErrorCode == kerr.GroupIDNotFound.Code {
		g.Topics = nil
		return nil
	}
	if g.ErrorCode != 0 {
		return kerr.ErrorForCode(g.ErrorCode)
	}
	for _, t := range g.Topics {
		m, mirrored := topics[t.Topic]
		for i, p := range t.Partitions {
			switch {
			case !mirrored || p.ErrorCode == 0:
			case p.ErrorCode == kerr.UnstableOffsetCommit.Code && !m.State.State.HasCuts():
				t.Partitions[i].Offset = -1
			default:
				return kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	return nil
}

// fetchOffsets returns a row for each of the first names: all of them, or one if the source is older than Kafka 3.0.
func (r *runner) fetchOffsets(ctx context.Context, broker int32, names []string, stable bool) ([]kmsg.OffsetFetchResponseGroup, error) {
	fetched, isOld, err := r.atSource(broker).FetchOffsets(ctx, names, stable)
	if err != nil || isOld {
		return fetched, err
	}
	return selectRows(fetched, names)
}

// selectRows returns the row of each of the names, in their order.
func selectRows(fetched []query.GroupOffsets, names []string) ([]query.GroupOffsets, error) {
	rows := make([]query.GroupOffsets, len(names))
	for i, name := range names {
		at := slices.IndexFunc(fetched, func(g query.GroupOffsets) bool { return g.Group == name })
		if at < 0 {
			return nil, fmt.Errorf("the source's response leaves out group %s", source.Text(name))
		}
		rows[i] = fetched[at]
	}
	return rows, nil
}

// readOverrun counts the offsets that the source has beyond the cuts, which are there if its producers were not stopped.
func (r *runner) readOverrun(ctx context.Context, final []plan.Mirror) (map[uuid.UUID]int64, error) {
	ends, err := r.readSourceEnds(ctx, final)
	overrun := map[uuid.UUID]int64{}
	for _, m := range final {
		for _, p := range m.Source.Partitions {
			overrun[m.Topic.ID] += m.Beyond(p.Partition, ends[image.PartitionID{Topic: m.Topic.ID, Partition: p.Partition}])
		}
	}
	return overrun, err
}

// readSourceEnds returns the source's high watermarks, keyed by the partitions of the mirrors.
func (r *runner) readSourceEnds(ctx context.Context, mirrors []plan.Mirror) (plan.Ends, error) {
	led, ids := map[int32][]query.Partition{}, map[string]uuid.UUID{}
	for _, m := range mirrors {
		ids[m.Topic.Name] = m.Topic.ID
		for _, p := range m.Source.Partitions {
			if p.Leader < 0 {
				return nil, fmt.Errorf("the source's partition %s-%d has no leader", m.Topic.Name, p.Partition)
			}
			asked := query.Partition{Topic: m.Topic.Name, Index: p.Partition, LeaderEpoch: -1}
			led[p.Leader] = append(led[p.Leader], asked)
		}
	}
	leaders, latest := slices.Sorted(maps.Keys(led)), query.Lookup{Timestamp: query.Latest}
	offsets, errs := make([][]query.Offset, len(leaders)), make([]error, len(leaders))
	clock.All(r.o.Clock, len(leaders), concurrency, func(i int) {
		offsets[i], errs[i] = r.atSource(leaders[i]).ListOffsets(ctx, latest, led[leaders[i]]...)
	})
	ends := plan.Ends{}
	for i, leader := range leaders {
		if errs[i] != nil {
			return nil, errs[i]
		}
		for j, p := range led[leader] {
			if err := offsets[i][j].Err; err != nil {
				const format = "read the end of the source's partition %s-%d: %w"
				return nil, sourceError{fmt.Errorf(format, source.Text(p.Topic), p.Index, err)}
			}
			ends[image.PartitionID{Topic: ids[p.Topic], Partition: p.Index}] = offsets[i][j].Value
		}
	}
	return ends, nil
}
