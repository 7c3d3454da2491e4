package streams

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/streams/topology"
)

type (
	request   = kmsg.StreamsGroupHeartbeatRequest
	response  = kmsg.StreamsGroupHeartbeatResponse
	setting   = records.StreamsGroupMetadataValueLastAssignmentConfig
	clientTag = records.StreamsGroupMemberMetadataValueKeyValue
)

// The names of the assignment's settings in the group's record.
const (
	standbysKey = "num.standby.replicas"
	rackTagsKey = "rack.aware.assignment.tags"
)

// Heartbeat handles a valid StreamsGroupHeartbeat with an epoch of at least 0. If it fails, s.Records must be discarded.
func (g *Group) Heartbeat(s *Step, q *request, from classic.Client) (*response, *Error) {
	if err := g.admit(s, q); err != nil {
		return nil, err
	}
	d, before := draft{g, s}, g.memberOrNew(q.MemberID)
	reason := d.updateMember(q, from)
	layout, err := d.checkTopology(q)
	if err != nil {
		return nil, err
	}

	if g.Size() == 0 {
		s.Soft.shutdownBy = ""
		if _, running := s.Timers.Get(Timer{InitialDelay, g.ID, ""}); !running && s.Settings.InitialDelay > 0 {
			d.setTimer(InitialDelay, "", s.Settings.InitialDelay)
		}
	}
	d.noteProgress(q, layout)
	d.updateEpoch(layout, reason)
	delay := d.updateTargets(layout)
	d.reconcile(q.MemberID, reportOf(q))
	d.setTimer(Session, q.MemberID, s.Settings.Session)
	d.noteShutdown(q)

	m := d.member(q.MemberID)
	r := newResponse(q, m.epoch)
	r.HeartbeatIntervalMillis = int32(s.Settings.Heartbeat.Milliseconds())
	r.TaskOffsetIntervalMillis, r.AcceptableRecoveryLag = int32(s.Settings.OffsetInterval.Milliseconds()), s.Settings.RecoveryLag
	r.Status, s.Missing = d.statuses(m, delay, layout, q.Version), layout.Missing
	// A revocation keeps the epoch, so only the member's list shows that it may have missed one.
	missedResponse := q.MemberEpoch < before.epoch || reportOf(q).contradicts(m.assigned)
	if q.MemberEpoch == 0 || missedResponse || !slices.Equal(m.assigned, before.assigned) {
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = m.assigned.rows(active), m.assigned.rows(standby), m.assigned.rows(warmup)
	}
	if r.EndpointInformationEpoch = d.endpointEpoch(); r.EndpointInformationEpoch != q.EndpointInformationEpoch {
		r.PartitionsByUserEndpoint = layout.endpoints.table(d.Group, s.Image)
	}
	return r, nil
}

func newResponse(q *request, epoch int32) *response {
	r := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	r.Version = q.Version
	r.MemberID, r.MemberEpoch, r.Status = q.MemberID, epoch, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	return r
}

// admit checks the sender. Its previous epoch is accepted if the response that raised it may have been lost.
func (g *Group) admit(s *Step, q *request) *Error {
	const mismatch = "has a %s member epoch (%d) than the one known by the group coordinator (%d). " +
		"The member must abandon all its partitions and rejoin."
	fenced := func(why string, args ...any) *Error {
		return refuse(kerr.FencedMemberEpoch, "The streams group member "+why, args...)
	}
	if q.MemberEpoch == 0 {
		return g.admitJoin(s, q)
	}
	switch m, err := g.sender(q); {
	case err != nil:
		return err
	case q.MemberEpoch > m.epoch:
		return fenced(mismatch, "greater", q.MemberEpoch, m.epoch)
	case q.MemberEpoch < m.epoch && (q.MemberEpoch != m.previousEpoch || !reportOf(q).within(m.assigned)):
		return fenced(mismatch, "smaller", q.MemberEpoch, m.epoch)
	case g.topology == nil, (m.phase < stable || m.phase > unreleased) && !reportOf(q).within(nil):
		return fenced("is in a unknown state. The member must abandon all its tasks and rejoin.")
	}
	return nil
}

// updateMember stores what a request says about its sender. It returns the reason for a new group epoch, if there is one.
func (d *draft) updateMember(q *request, from classic.Client) (reason string) {
	changed := "member " + q.MemberID + " joined or changed"
	if old := d.holder(q); old != nil && old.id != q.MemberID {
		if d.member(q.MemberID) != nil {
			reason = changed // two members become one
		}
		d.takeOver(old, q)
	}
	old := d.memberOrNew(q.MemberID).meta
	meta := updatedMetadata(*old, q, from)
	if sameMetadata(meta, old) {
		return reason
	}
	known := d.member(q.MemberID) != nil
	d.write(KindMember, q.MemberID, meta)
	if q.MemberEpoch == 0 && meta.ProcessID != old.ProcessID {
		d.dropConflicts(q.MemberID)
	}
	if known && q.InstanceID != nil && samePlacement(old, meta) {
		return reason
	}
	return changed
}

// updatedMetadata returns v with the fields that the request sets.
func updatedMetadata(v records.StreamsGroupMemberMetadataValue, q *request, from classic.Client) *records.StreamsGroupMemberMetadataValue {
	v.ClientID, v.ClientHost, v.RackID = from.ID, from.Host, cmp.Or(q.RackID, v.RackID)
	if q.MemberEpoch == 0 {
		v.RackID = q.RackID // a join without one has none
	}
	if q.InstanceID != nil {
		if v.InstanceID = q.InstanceID; q.MemberEpoch == 0 {
			v.UserEndpoint = nil // the instance may have stopped serving queries
		}
	}
	if q.RebalanceTimeoutMillis != -1 {
		v.RebalanceTimeoutMs = q.RebalanceTimeoutMillis
	}
	if q.Topology != nil {
		v.TopologyEpoch = q.Topology.Epoch
	}
	if q.ProcessID != nil {
		v.ProcessID = *q.ProcessID
	}
	if e := q.UserEndpoint; e != nil {
		v.UserEndpoint = &records.StreamsGroupMemberMetadataValueEndpoint{Host: e.Host, Port: e.Port}
	}
	if q.ClientTags != nil {
		v.ClientTags = nil
		for _, t := range q.ClientTags {
			v.ClientTags = append(v.ClientTags, clientTag{Key: t.Key, Value: t.Value})
		}
		slices.SortFunc(v.ClientTags, func(a, b clientTag) int { return cmp.Compare(a.Key, b.Key) })
	}
	return &v
}

func sameMetadata(a, b *records.StreamsGroupMemberMetadataValue) bool {
	return bytes.Equal(a.AppendTo(nil, valueVersion), b.AppendTo(nil, valueVersion))
}

// checkTopology stores the first topology, refuses a different one unless it is older, and checks the owned tasks against it.
func (d *draft) checkTopology(q *request) (*resolution, *Error) {
	switch {
	case q.Topology == nil:
	case d.topology == nil:
		d.write(KindTopology, "", topology.Record(q.Topology))
	case q.Topology.Epoch < d.topology.Epoch, d.topology.Equal(topology.New(topology.Record(q.Topology))):
	case q.Topology.Epoch == d.topology.Epoch:
		return nil, refuse(kerr.StreamsInvalidTopologyEpoch,
			"The group has another topology at epoch %d. All of its members must run the same one.", q.Topology.Epoch)
	default:
		return nil, refuse(kerr.InvalidRequest, "Topology updates are not supported yet.")
	}
	layout := d.s.resolve(d.topology)
	if layout.err != nil {
		return nil, invalidTopology(layout.err)
	}
	if layout.Status != nil {
		return layout, nil
	}
	for _, row := range slices.Concat(q.ActiveTasks, q.StandbyTasks, q.WarmupTasks) {
		i, ok := d.topology.Index(row.SubtopologyID)
		if !ok {
			return nil, refuse(kerr.InvalidRequest, "Subtopology %s does not exist in the topology.", row.SubtopologyID)
		}
		for _, p := range row.Partitions {
			if p < 0 || p >= layout.Tasks[i] {
				return nil, refuse(kerr.InvalidRequest, "Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d",
					p, row.SubtopologyID, layout.Tasks[i])
			}
		}
	}
	return layout, nil
}

// updateEpoch starts the next group epoch if there is a reason, or if what the targets depend on has changed.
func (d *draft) updateEpoch(layout *resolution, reason string) {
	meta := *d.meta // with what Kafka's plug-in for topology descriptions has noted
	meta.MetadataHash, meta.ValidatedTopologyEpoch, meta.LastAssignmentConfigs = layout.hash, -1, d.s.Settings.recorded()
	if layout.Status == nil {
		meta.ValidatedTopologyEpoch = d.topology.Epoch
	}
	switch {
	case reason != "":
	case meta.MetadataHash != d.meta.MetadataHash, meta.ValidatedTopologyEpoch != d.meta.ValidatedTopologyEpoch:
		reason = "the topics changed"
	case valueOf(meta.LastAssignmentConfigs, standbysKey) != valueOf(d.meta.LastAssignmentConfigs, standbysKey):
		reason = "the number of standbys changed"
	case valueOf(meta.LastAssignmentConfigs, rackTagsKey) != valueOf(d.meta.LastAssignmentConfigs, rackTagsKey):
		reason = "the rack-aware tags changed"
	default:
		return
	}
	if layout.Status != nil {
		reason += "; not ready: " + layout.Status.Detail
	}
	d.raiseEpoch(meta, reason)
	d.s.Rebalances++
}

// recorded returns the settings that the group's record holds.
func (s *Settings) recorded() []setting {
	out := []setting{{Key: standbysKey, Value: strconv.Itoa(s.Standbys)}}
	if len(s.RackTags) > 0 {
		out = append(out, setting{Key: rackTagsKey, Value: strings.Join(s.RackTags, ",")})
	}
	return out
}

func valueOf(settings []setting, key string) string {
	for _, s := range settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

func (d *draft) noteShutdown(q *request) {
	if q.ShutdownApplication && d.s.Soft.shutdownBy == "" {
		d.s.Soft.shutdownBy = q.MemberID
		d.note("member %s requests the shutdown of the application", q.MemberID)
	}
}

func (d *draft) statuses(m *member, delay string, layout *resolution, version int16) []kmsg.StreamsGroupHeartbeatResponseStatus {
	out := []kmsg.StreamsGroupHeartbeatResponseStatus{}
	add := func(code topology.StatusCode, detail string) {
		out = append(out, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: int8(code), StatusDetail: detail})
	}
	if own, group := m.meta.TopologyEpoch, d.topology.Epoch; own < group {
		add(topology.StaleTopology, fmt.Sprintf("The member's topology epoch %d is behind the group's topology epoch %d.", own, group))
	}
	if delay != "" {
		add(topology.AssignmentDelayed, "Assignment delayed due to the configured "+delay+".")
	}
	if layout.Status != nil {
		add(layout.Status.Code, layout.Status.Detail)
	}
	if by := d.s.Soft.shutdownBy; by != "" {
		add(topology.ShutdownApplication,
			"Streams group member "+by+" encountered a fatal error and requested a shutdown for the entire application.")
	}
	missing := slices.DeleteFunc(slices.Clone(d.s.Settings.RackTags), func(key string) bool {
		return slices.ContainsFunc(m.meta.ClientTags, func(t clientTag) bool { return t.Key == key })
	})
	if len(missing) > 0 && version >= 1 {
		add(topology.MissingClientTags, "Missing required client tags for rack-aware standby assignment: ["+strings.Join(missing, ", ")+
			"]. Configure them via 'client.tag.<tagKey>' in your Streams config.")
	}
	return out
}
