package controller

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metadata/policy"
)

// A new link skips between minJump and minJump+jumpRange producer ids, so that later ones are not among those of the source.
const (
	minJump   = 1 << 40
	jumpRange = 1 << 50
)

func isMirrorOp(op configOp) bool { return mirror.IsKey(op.key) }

// refuseMirrorOps keeps the keys of mirroring from the requests and resources that alterMirrors does not check.
func refuseMirrorOps(res image.Resource, ops []configOp) *Error {
	for _, op := range ops {
		if res.Type == image.ResourceBroker && isMirrorOp(op) && op.kind != opDelete {
			return refuse(kerr.InvalidRequest, "%.100q cannot be set on one broker, or with AlterConfigs; use weir mirror.", op.key)
		}
	}
	return nil
}

// alterWithMirrors is alterKnown for an incremental change, which may include links and mirror topics.
func (c *Core) alterWithMirrors(s Step, res image.Resource, ops []configOp) ([]records.Versioned, *Error) {
	if res != (image.Resource{Type: image.ResourceBroker}) || !slices.ContainsFunc(ops, isMirrorOp) {
		return c.alterKnown(s, res, ops, nil)
	}
	var edits []mirror.Edit
	var others []configOp
	for _, op := range ops {
		switch {
		case !isMirrorOp(op):
			others = append(others, op)
		case op.kind == opSet:
			edits = append(edits, mirror.Edit{Key: op.key, Value: op.value})
		case op.kind == opDelete:
			edits = append(edits, mirror.Edit{Key: op.key})
		default:
			return nil, refuse(kerr.InvalidConfig, "%.100q is not a list.", op.key)
		}
	}
	recs, err := c.alterMirrors(s, edits)
	if err != nil || len(others) == 0 { // an invalid value among the other configs must not hold up a failover
		return recs, err
	}
	more, err := c.alterKnown(s, res, others, nil)
	if err != nil {
		return nil, err
	}
	return append(recs, more...), nil
}

// mirrorChange collects the records of one request. Each part of the request sees the result of the earlier ones.
type mirrorChange struct {
	core  *Core
	step  Step
	delta *image.Delta
	recs  []records.Versioned
	grown int

	nodesChecked bool
}

func (c *Core) alterMirrors(s Step, edits []mirror.Edit) ([]records.Versioned, *Error) {
	p, err := mirror.ParseEdits(edits)
	m := &mirrorChange{core: c, step: s, delta: image.NewDelta(s.Image)}
	err = each(err, p.Links, m.storeLink)
	err = each(err, p.Growth, m.grow)
	err = each(err, p.Topics, m.storeTopic)
	if err == nil && len(p.DeletedLinks) > 0 {
		err = m.deleteLinks(p.DeletedLinks)
	}
	if err = each(err, p.DeletedKeys, m.deleteKey); err != nil {
		return nil, mirrorRefusal(err)
	}
	return m.recs, nil
}

// each calls f for the items until there is an error, which may be one from before.
func each[T any](err error, items []T, f func(T) error) error {
	for i := 0; err == nil && i < len(items); i++ {
		err = f(items[i])
	}
	return err
}

func mirrorRefusal(err error) *Error {
	code := kerr.InvalidConfig.Code
	if refusal, ok := errors.AsType[*Error](err); ok {
		code = refusal.Code
	} else if errors.Is(err, mirror.ErrStale) {
		code = kerr.InvalidUpdateVersion.Code
	}
	return &Error{Code: code, Message: err.Error()}
}

func mirrorRecords(edits []mirror.Edit) []records.Versioned {
	var recs []records.Versioned
	for _, e := range edits {
		recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, e.Key, e.Value))
	}
	return recs
}

func (m *mirrorChange) mirrors() mirror.Set { return m.delta.Image().Mirrors() }

func (m *mirrorChange) add(recs ...records.Versioned) { m.recs = replay(m.delta, m.recs, recs) }

func (m *mirrorChange) edit(edits ...mirror.Edit) error {
	edits, err := m.mirrors().Effective(edits)
	m.add(mirrorRecords(edits)...)
	return err
}

func (m *mirrorChange) storeLink(l *mirror.Link) error {
	err := m.mirrors().AcceptLink(l)
	switch {
	case err != nil:
	case l.SourceClusterID == m.core.o.ClusterID:
		err = errors.New("its source is this cluster")
	case l.FirstProducerID == 0:
		if err = m.checkNodes(); err == nil {
			l.FirstProducerID, err = m.skipProducerIDs()
		}
	}
	if err != nil {
		return fmt.Errorf("link %s: %w", l.Name, err)
	}
	return m.edit(l.Edits()...)
}

// checkNodes is checkAllMirror, once for a request.
func (m *mirrorChange) checkNodes() error {
	if m.nodesChecked {
		return nil
	}
	m.nodesChecked = true // an error ends the request
	return checkAllMirror(m.step)
}

// checkAllMirror refuses new links and mirrors while a node would accept writes to them, or change their state unchecked.
func checkAllMirror(s Step) error {
	nodes := slices.Clone(s.Quorum.Voters)
	for b := range s.Image.Brokers() {
		nodes = append(nodes, b.ID)
	}
	for _, id := range nodes {
		if err := s.Image.CheckMirrorSupport(id); err != nil {
			return refuse(kerr.PolicyViolation, "%v", err)
		}
	}
	return nil
}

// admitToMirrors is checkAllMirror for a broker that registers later.
func admitToMirrors(img *image.Image, b *image.Broker) *Error {
	if set := img.Mirrors(); image.SupportsMirrors(b.Features) || set.NumLinks() == 0 && set.NumActive() == 0 {
		return nil
	}
	return refuse(kerr.UnsupportedVersion, "Broker %d is Apache Kafka, and would accept writes to mirror topics. "+
		"It cannot register: end the mirrors and delete the links first.", b.ID)
}

// skipProducerIDs retires all producer ids that were handed out, and returns the next one.
func (m *mirrorChange) skipProducerIDs() (int64, error) {
	var random [8]byte
	if _, err := io.ReadFull(m.step.Rand, random[:]); err != nil {
		return 0, fmt.Errorf("choosing producer ids: %w", err)
	}
	next := m.delta.Image().NextProducerID()
	if next > math.MaxInt64/2 {
		return 0, errors.New("too few producer ids are left for another link")
	}
	next += minJump + int64(binary.BigEndian.Uint64(random[:])%jumpRange)
	r := records.NewProducerIdsRecord()
	r.BrokerID, r.BrokerEpoch, r.NextProducerID = -1, -1, next
	m.add(records.Versioned{Record: &r})
	return next, m.edit(mirror.Retire(next))
}

func (m *mirrorChange) topic(id uuid.UUID) (*image.Topic, error) {
	t, ok := m.delta.Image().TopicByID(id)
	if !ok {
		return nil, refuse(kerr.UnknownTopicID, "no topic has the id %s", id)
	}
	return t, nil
}

func (m *mirrorChange) grow(g mirror.Growth) error {
	t, err := m.topic(g.ID)
	if err != nil {
		return err
	}
	state, more := m.mirrors().Topic(g.ID), int(g.Partitions)-t.NumPartitions()
	switch {
	case state == nil || state.State.HasCuts() || state.State == mirror.Invalid:
		return fmt.Errorf("topic %s: %w: it is not being mirrored", t.Name, mirror.ErrStale)
	case more <= 0:
		return nil
	case more > maxRecordsPerRequest-m.grown:
		return refuse(kerr.PolicyViolation, "one request can add at most %d partitions", maxRecordsPerRequest)
	}
	recs, refusal := m.core.addPartitions(m.step, m.delta.Image(), &kmsg.CreatePartitionsRequestTopic{Topic: t.Name, Count: g.Partitions})
	if refusal != nil {
		return fmt.Errorf("topic %s: %w", t.Name, refusal)
	}
	m.grown += more
	m.add(recs...)
	return nil
}

func (m *mirrorChange) storeTopic(next *mirror.Topic) error {
	t, err := m.topic(next.ID)
	if err != nil {
		return err
	}
	if mirror.IsInternal(t.Name) {
		return fmt.Errorf("topic %s: an internal topic cannot be a mirror", t.Name)
	}
	var epochs []int32
	for _, p := range t.Partitions() {
		epochs = append(epochs, p.LeaderEpoch)
	}
	if m.mirrors().Begins(next) {
		err = m.beginReversal(t)
	}
	if err == nil {
		err = m.mirrors().AcceptTopic(next, epochs, m.step.WallMs)
	}
	if err != nil {
		return fmt.Errorf("topic %s: %w", t.Name, err)
	}
	return m.edit(m.mirrors().StoreTopic(next)...)
}

// beginReversal retires the producer ids that may have written to the topic, so that none of their transactions commits without
// the records that are dropped. A link that is used again has not done that.
func (m *mirrorChange) beginReversal(t *image.Topic) error {
	if err := m.checkNodes(); err != nil {
		return err
	}
	if err := policy.CheckReversal(m.step.Image, t.Name); err != nil {
		return violation(err)
	}
	m.raiseEpochs(t)
	return m.edit(mirror.Retire(m.delta.Image().NextProducerID()))
}

// raiseEpochs separates the records that a topic has from those that it will mirror.
func (m *mirrorChange) raiseEpochs(t *image.Topic) {
	for i, p := range t.Partitions() {
		r := records.NewPartitionChangeRecord()
		r.TopicID, r.PartitionID, r.Leader = t.ID, i, p.Leader
		m.add(records.Versioned{Record: &r, Version: m.step.Image.Features().PartitionVersion()})
	}
}

func (m *mirrorChange) exists(id uuid.UUID) bool {
	_, ok := m.step.Image.TopicByID(id)
	return ok
}

func (m *mirrorChange) deleteLinks(names []string) error {
	deleted := map[string]bool{}
	var edits []mirror.Edit
	for _, name := range names {
		deleted[name] = true
		edits = append(edits, mirror.DeleteLink(name)...)
	}
	set := m.mirrors()
	for state := range set.Topics() {
		switch t, ok := m.step.Image.TopicByID(state.ID); {
		case !ok: // a controller that cannot mirror has deleted the topic
			edits = append(edits, set.DeleteTopic(state.ID)...)
		case deleted[state.Link] && !state.Writable():
			return refuse(kerr.PolicyViolation, "link %s: its topic %s is %s; promote, fail over or delete its topics first",
				state.Link, t.Name, state.State)
		}
	}
	return m.edit(edits...)
}

func (m *mirrorChange) deleteKey(key string) error {
	if err := m.mirrors().CheckDeletion(key, m.exists); err != nil {
		return err
	}
	return m.edit(mirror.Edit{Key: key})
}

// withoutCreateKey returns a topic of CreateTopics without mirror.CreateKey, and that key's value if it has one.
func withoutCreateKey(rt *kmsg.CreateTopicsRequestTopic) (*kmsg.CreateTopicsRequestTopic, *string) {
	isKey := func(kv kmsg.CreateTopicsRequestTopicConfig) bool {
		return kv.Name == mirror.CreateKey && kv.Value != nil
	}
	i := slices.IndexFunc(rt.Configs, isKey)
	if i < 0 {
		return rt, nil
	}
	plain := *rt
	plain.Configs = slices.DeleteFunc(slices.Clone(rt.Configs), isKey)
	return &plain, rt.Configs[i].Value
}

// newMirror returns the records that make a new topic a mirror.
func newMirror(s Step, name string, id uuid.UUID, value string) ([]records.Versioned, *Error) {
	t, err := mirror.ParseCreation(id, value)
	if err == nil {
		err = checkAllMirror(s)
	}
	if err == nil {
		err = s.Image.Mirrors().AcceptCreation(&t, name, s.WallMs)
	}
	if err != nil {
		return nil, mirrorRefusal(fmt.Errorf("topic %s: %w", name, err))
	}
	return mirrorRecords(t.Edits()), nil
}

// checkOwnPartitions refuses to give a mirror topic partitions that its source lacks.
func checkOwnPartitions(img *image.Image, name string) *Error {
	if img.IsCopy(name) {
		return refuse(kerr.PolicyViolation, "%s is a mirror, and gets its partitions from the source; add them there.", name)
	}
	return nil
}

// checkOwnConfigs refuses a client's change of a config that a mirror gets from its source. The link would undo it, but not before
// a shorter retention or a compaction had removed records.
func checkOwnConfigs(img *image.Image, res image.Resource, changes []records.Versioned) *Error {
	if res.Type != image.ResourceTopic || !img.IsCopy(res.Name) {
		return nil
	}
	for _, v := range changes {
		if r, ok := v.Record.(*records.ConfigRecord); ok && mirror.FollowsSource(r.Name) {
			return refuse(kerr.PolicyViolation, "%s is a mirror, and gets %s from the source; change it there.", res.Name, r.Name)
		}
	}
	return nil
}

// finishDeletion deletes the topics that resp accepts, with their holds, their mirror states and their links' claims.
func finishDeletion(img *image.Image, resp *kmsg.DeleteTopicsResponse) Result {
	set := img.Mirrors()
	states := map[string]*mirror.Topic{}
	for _, t := range resp.Topics {
		if t.ErrorCode == 0 {
			states[*t.Topic] = set.Topic(t.TopicID)
		}
	}
	edits, refused := set.ExcludeEnded(states)
	var recs []records.Versioned
	for i := range resp.Topics {
		switch t := &resp.Topics[i]; {
		case t.ErrorCode != 0:
		case refused[*t.Topic] != nil:
			t.ErrorCode, t.ErrorMessage = kerr.PolicyViolation.Code, new(refused[*t.Topic].Error())
		default:
			recs = append(recs, records.Versioned{Record: &records.RemoveTopicRecord{TopicID: t.TopicID}})
			recs = append(recs, mirrorRecords(set.DeleteTopic(t.TopicID))...)
			for _, key := range img.HoldKeys(hold.TopicPrefix(t.TopicID)) {
				recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, nil))
			}
		}
	}
	return Result{Records: append(recs, mirrorRecords(edits)...), Response: resp, Atomic: true}
}

// isRestore reports whether a new topic is a mirror of a backup. mirrored is the value of mirror.CreateKey, if the
// topic has one. newMirror refuses an invalid value.
func isRestore(img *image.Image, mirrored *string) bool {
	if mirrored == nil {
		return false
	}
	t, err := mirror.ParseCreation(uuid.Zero, *mirrored)
	link := img.Mirrors().Link(t.Link)
	return err == nil && link != nil && strings.HasPrefix(link.SourceClusterID, meaning.BackupSourcePrefix)
}

func isCopiedByLink(s Step, res image.Resource, changes []records.Versioned) bool {
	if s.Forwarded || res.Type != image.ResourceTopic || !s.Image.IsCopy(res.Name) {
		return false
	}
	return !slices.ContainsFunc(changes, func(v records.Versioned) bool {
		r, ok := v.Record.(*records.ConfigRecord)
		return !ok || !mirror.FollowsSource(r.Name)
	})
}
