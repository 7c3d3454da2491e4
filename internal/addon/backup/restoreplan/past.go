package restoreplan

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/addon/backup"
	"weir/internal/addon/registry"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

// parallelSearches bounds the memory too, because each search needs one chunk.
const parallelSearches = 8

// Choice has the flags that decide which logs are searched.
type Choice struct {
	Topics, Exclude []string
	AllowGaps       bool
}

func (c Choice) includes(t *backup.Topic) bool {
	return (len(c.Topics) == 0 || isNamed(t, c.Topics) || isRegistry(t)) && !isNamed(t, c.Exclude)
}

func (c Choice) namesID(t *backup.Topic) bool {
	return slices.Contains(c.Topics, t.ID.String()) || slices.Contains(c.Exclude, t.ID.String())
}

func isRegistry(t *backup.Topic) bool { return t.Name == config.RegistryTopic }

// Past is a cluster as it was at a time. It is the last point before that time, with the records that later points
// add up to it. Deletions and changes have no timestamps, so those of the later points do not count.
type Past struct {
	// Point has the number and time of the last point that is read. Only its chosen topics are cut.
	Point *backup.Point

	repository *backup.Repository
	until      Until
	choice     Choice
	// first and last are the ends of the points that are read. base is first, or is empty if that is not earlier.
	first, last, base *backup.Point
	// previous has the logs of the point before base, if base's run had not ended by the time.
	previous map[uuid.UUID][]storedLog
	splices  map[uuid.UUID][]*splice
	findings findings
}

// version is a topic with one id, in each point that has it.
type version struct {
	points  []*backup.Point
	topics  []*backup.Topic
	splices []*splice // nil unless it is chosen
}

// Rewind reads the points up to last. For the zero time, the result is last itself.
func (u Until) Rewind(ctx context.Context, r *backup.Repository, last *backup.Point, c Choice) (*Past, error) {
	p := &Past{Point: last, repository: r, until: u, choice: c, first: last, last: last}
	if u.Time.IsZero() {
		return p, nil
	}
	points, err := p.readPoints(ctx)
	if err != nil {
		return nil, err
	}
	versions := listVersions(points)
	if err := p.spliceAll(ctx, versions); err != nil {
		return nil, err
	}
	p.Point = new(*p.first)
	p.Point.Summary = last.Summary
	p.Point.EmptiedAfter = p.first.EmptiedAfter
	p.Point.Dropped = last.Dropped
	p.Point.DroppedSince = last.DroppedSince
	p.Point.Groups = slices.Concat(p.first.Groups, last.Groups)
	p.Point.Faults = last.ListFaults()
	p.Point.SharedFaults = p.Point.Faults
	p.Point.Topics = nil
	p.splices = map[uuid.UUID][]*splice{}
	p.findings = findings{}
	for _, namesakes := range versions {
		v := p.chooseVersion(namesakes)
		if err := p.keepLaterSchemas(ctx, v, namesakes[len(namesakes)-1]); err != nil {
			return nil, err
		}
		p.Point.Topics = append(p.Point.Topics, p.describeTopic(v, namesakes))
	}
	return p, nil
}

func (p *Past) readPoints(ctx context.Context) ([]*backup.Point, error) {
	var points []*backup.Point
	numbers := p.until.ListPoints(p.last.Number)
	for _, number := range numbers[:len(numbers)-1] {
		point, err := p.repository.ReadPoint(ctx, number)
		if err != nil {
			return nil, fmt.Errorf("point %d cannot be read: %w", number, err)
		}
		points = append(points, point)
	}
	points = append(points, p.last)
	p.first = points[0]
	p.base = new(backup.Point)
	if p.first.Number <= p.until.Before {
		p.base = p.first
	}
	hasEnded := !p.base.Finished.IsZero() && p.base.Finished.Before(p.until.Time)
	if hasEnded || p.base.Number != p.until.Before || p.until.previous == 0 {
		return points, nil
	}
	previous, err := p.repository.ReadPoint(ctx, p.until.previous)
	if backup.AsDamage(err) != nil { // the timestamps alone decide then
		return points, nil
	}
	if err != nil {
		return nil, err
	}
	p.previous = map[uuid.UUID][]storedLog{}
	for i, t := range previous.Topics {
		for _, l := range t.Logs {
			p.previous[t.ID] = append(p.previous[t.ID], storedLog{previous, &previous.Topics[i], l})
		}
	}
	return points, nil
}

// listVersions returns the versions of each name, the oldest first.
func listVersions(points []*backup.Point) (names [][]*version) {
	indexes := map[string]int{}
	for _, point := range points {
		for i := range point.Topics {
			t := &point.Topics[i]
			index, isListed := indexes[t.Name]
			if !isListed {
				index = len(names)
				indexes[t.Name] = index
				names = append(names, nil)
			}
			if !isListed || names[index][len(names[index])-1].topics[0].ID != t.ID {
				names[index] = append(names[index], new(version))
			}
			v := names[index][len(names[index])-1]
			v.points = append(v.points, point)
			v.topics = append(v.topics, t)
		}
	}
	return names
}

func (p *Past) spliceAll(ctx context.Context, names [][]*version) error {
	searches, ctx := errgroup.WithContext(ctx)
	searches.SetLimit(parallelSearches)
	for _, v := range slices.Concat(names...) {
		if !p.choice.includes(v.topics[0]) {
			continue
		}
		var copies [][]storedLog // by partition
		for i, t := range v.topics {
			for partition, l := range t.Logs {
				if partition == len(copies) {
					copies = append(copies, nil)
				}
				copies[partition] = append(copies[partition], storedLog{v.points[i], t, l})
			}
		}
		v.splices = make([]*splice, len(copies))
		for partition := range copies {
			searches.Go(func() (err error) {
				v.splices[partition], err = p.spliceLog(ctx, copies[partition])
				return err
			})
		}
	}
	return searches.Wait()
}

// chooseVersion takes a topic that was created again only if its records show that this happened before the time.
func (p *Past) chooseVersion(namesakes []*version) *version {
	if i := slices.IndexFunc(namesakes, func(v *version) bool { return p.choice.namesID(v.topics[0]) }); i >= 0 {
		return namesakes[i]
	}
	chosen := namesakes[0]
	for _, next := range namesakes[1:] {
		var replacedMs int64
		for _, s := range chosen.splices {
			replacedMs = max(replacedMs, s.MaxTimestampMs)
		}
		if slices.ContainsFunc(next.splices, func(s *splice) bool { return p.isWrittenAfter(s.newestMs, replacedMs) }) {
			chosen = next
		}
	}
	return chosen
}

// describeTopic returns the topic with its earliest settings, and with the faults of its last records.
func (p *Past) describeTopic(v *version, namesakes []*version) backup.Topic {
	i := max(slices.IndexFunc(v.topics, func(t *backup.Topic) bool { return !t.LacksConfigs }), 0)
	t := *v.topics[i]
	if v.splices == nil {
		return t
	}
	t.Faults = v.topics[len(v.topics)-1].Faults
	// Partitions that were added count together, because their number decides where keys belong.
	hasRecords := func(s *splice) bool { return s.End > s.first.Start }
	if count := len(v.topics[0].Logs); !slices.ContainsFunc(v.splices[count:], hasRecords) {
		v.splices = v.splices[:count]
	}
	t.Logs = nil
	for _, s := range v.splices {
		t.Logs = append(t.Logs, s.describe())
	}
	// A rebuilt cluster must not give out the id of any producer that may still run.
	for _, other := range namesakes {
		for _, l := range other.topics[len(other.topics)-1].Logs {
			t.Logs[0].MaxProducerID = max(t.Logs[0].MaxProducerID, l.MaxProducerID)
		}
	}
	p.splices[t.ID] = v.splices
	p.explainTopic(v, namesakes)
	return t
}

// keepLaterSchemas adds the schemas from after the time as soft-deleted versions. A record that stays may use one,
// because its timestamp comes from another clock, and their ids must not be given out again.
func (p *Past) keepLaterSchemas(ctx context.Context, v, newest *version) error {
	if v.splices == nil || !isRegistry(v.topics[0]) || (v == newest && !v.splices[0].isCut) {
		return nil
	}
	s := v.splices[0]
	state, err := readSchemas(ctx, openParts(p.repository, s.first.topic, s.describe(), s.parts, s.first.Start))
	var later *registry.State
	if err == nil {
		later, err = ReadSchemas(ctx, p.repository, newest.topics[len(newest.topics)-1])
	}
	if backup.AsDamage(err) != nil {
		s.noteIf(true, damagedSchemas)
		return nil
	}
	if err != nil {
		return fmt.Errorf("the schemas cannot be read: %w", err)
	}
	for _, r := range state.Recover(later, func(*registry.Version) bool { return true }, true) {
		o := batch.NewOptions()
		o.BaseOffset = s.End
		o.LeaderEpoch = s.MaxLeaderEpoch
		builder := batch.NewBuilder(o)
		builder.Append(p.last.Time.UnixMilli(), r.Key, r.Value, nil)
		s.addBatch(batch.Entry(builder.Build()))
	}
	return nil
}

// ReadSchemas returns what the registry's topic of Point holds.
func (p *Past) ReadSchemas(ctx context.Context, t *backup.Topic) (*registry.State, error) {
	reader, err := Topic{Source: t, splices: p.splices[t.ID]}.OpenLog(ctx, p.repository, 0, t.Logs[0].Start)
	if err != nil {
		return nil, err
	}
	return readSchemas(ctx, reader)
}

// Plan is New for topics of Point.
func (p *Past) Plan(topics []Topic, c Cluster, now time.Time) *Plan {
	plan := New(p.Point, topics, c)
	if p.until.Time.IsZero() {
		return plan
	}
	plan.First = p.first.Number
	for i, t := range plan.Topics {
		plan.Topics[i].splices = p.splices[t.Source.ID]
	}
	plan.rewindGroups(p.base, p.last)
	p.explain(plan, now)
	return plan
}
