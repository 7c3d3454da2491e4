package capture

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
)

// remarks collects sentences, each with the names that it applies to. It is safe for concurrent use.
type remarks struct {
	mu    sync.Mutex
	names map[string][]string
}

// add takes an empty name for a sentence that stands alone.
func (m *remarks) add(sentence, name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names == nil {
		m.names = map[string][]string{}
	}
	m.names[sentence] = append(m.names[sentence], source.Text(name))
}

func (m *remarks) list() []string {
	const maxNames = 20
	var sentences []string
	for _, sentence := range slices.Sorted(maps.Keys(m.names)) {
		names := slices.Compact(slices.Sorted(slices.Values(m.names[sentence])))
		if shown := strings.Join(names[:min(len(names), maxNames)], ", "); shown != "" {
			sentence += ": " + shown
		}
		if len(names) > maxNames {
			sentence += fmt.Sprintf(" and %d more", len(names)-maxNames)
		}
		sentences = append(sentences, sentence+".")
	}
	return sentences
}

func explain(err error) string {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Message
	}
	return source.Text(err.Error())
}

func (r *run) omit(what string, err error, name string) {
	r.omissions.add(fmt.Sprintf("%s are left out (%s)", what, explain(err)), name)
}

// deny records a fault for something that the client may not describe.
func (r *run) deny(what, advice string) {
	r.denied.add(fmt.Sprintf("The point lacks %s, which this client may not describe; %s", what, advice), "")
}

// checkCode reports whether a response has no error, and otherwise records the omission.
func (r *run) checkCode(what string, code int16) bool {
	if code != 0 {
		r.omit(what, kerr.ErrorForCode(code), "")
	}
	return code == 0
}

func (r *run) assemble(c *cut) *Result {
	if r.previous.Time.After(c.time) {
		r.notes.add(fmt.Sprintf("Warning: point %d is dated later than this one, so a clock is or was wrong",
			r.previous.Number), "")
	}
	result := &Result{Point: &r.point, CopiedBytes: r.copiedBytes, Notes: r.notes.list()}
	result.MayHideTopics = r.mayHideTopics
	var faults remarks
	wasSelected := map[string]bool{}
	for _, t := range r.previous.Topics {
		wasSelected[t.Name] = true
	}
	parts := map[partitionKey]*partition{}
	for _, p := range c.parts {
		if p.topic.deleted {
			continue
		}
		r.finishLog(p, &faults)
		if wasSelected[p.topic.Name] { // any other topic may be older than the backup
			r.reportUncopied(p)
		}
		parts[p.key()] = p
		p.topic.Logs = append(p.topic.Logs, p.log)
		if p.fault != nil && matches(r.Recopy, p.topic.Name) {
			result.RecopyPending = true
		}
	}
	r.reportMarkers(c.markers, &faults)
	r.assembleTopics(&faults)
	r.assembleGroups(c, parts, &faults)
	for _, old := range r.previous.Topics {
		if t := r.topics[old.Name]; t == nil || t.ID != old.ID {
			result.Dropped = append(result.Dropped, old.Name)
		}
	}
	for i, t := range r.point.Topics {
		r.point.Topics[i].Faults = r.topics[t.Name].faults.list()
	}
	r.point.Keep = r.Keep
	r.point.Time = c.time.UTC()
	r.point.Finished = r.Clock.Now().UTC()
	r.point.Omissions = r.omissions.list()
	denied := r.denied.list()
	r.point.Faults = append(faults.list(), denied...)
	r.point.SharedFaults = append(r.point.SharedFaults, denied...)
	return result
}

// addFault records a fault for the topic, and among all those of the point.
func (t *topic) addFault(all *remarks, sentence, name string) {
	t.faults.add(sentence, name)
	all.add(sentence, name)
}

// reportUncopied names the offsets between the previous point's end and this one's start. It leaves out repartition
// topics, whose records Kafka Streams deletes as soon as it has processed them.
func (r *run) reportUncopied(p *partition) {
	var copied int64
	if p.previous != nil {
		copied = p.previous.End
	}
	if p.log.Start > copied && !p.topic.isRepartition() {
		name := fmt.Sprintf("%s (offsets %d to %d)", p, copied, p.log.Start-1)
		r.omissions.add("Records were deleted before this run could copy them", name)
	}
}

// finishLog falls back to the previous copy of a partition that has a fault.
func (r *run) finishLog(p *partition, faults *remarks) {
	p.fault = cmp.Or(p.fault, p.topic.unknown)
	if p.fault == nil {
		return
	}
	p.topic.addFault(faults, fmt.Sprintf("Records are missing or outdated (%s)", explain(p.fault)), p.String())
	if p.previous != nil {
		p.log = *p.previous
	} else if p.log.Run == 0 {
		r.restart(p, "")
	}
}

func (r *run) assembleTopics(faults *remarks) {
	for _, t := range r.listTopics() {
		if len(t.Logs) == 0 { // it was created after the cut
			continue
		}
		r.point.Topics = append(r.point.Topics, t.Topic)
		if t.restoring {
			t.addFault(faults, "Records are missing from topics whose restore had not finished", t.Name)
		}
		if isDenied(t.configErr) {
			r.omit("The current configs of topics", t.configErr, t.Name)
		} else if t.configErr != nil {
			sentence := fmt.Sprintf("Configs of topics are missing or outdated (%s)", explain(t.configErr))
			t.addFault(faults, sentence, t.Name)
		}
	}
}

func (r *run) assembleGroups(c *cut, parts map[partitionKey]*partition, faults *remarks) {
	if c.groupsErr != nil {
		sentence := fmt.Sprintf("Offsets of groups are missing or outdated (%s)", explain(c.groupsErr))
		faults.add(sentence, "")
		r.point.SharedFaults = []string{sentence + "."}
		r.keepPreviousGroups(c, parts)
	}
	for _, id := range slices.Sorted(maps.Keys(c.groups)) {
		g := backup.Group{ID: id, Share: c.groups[id].Share}
		for _, o := range c.groups[id].Offsets {
			p := parts[partitionKey{o.Topic, o.Partition}]
			if p == nil {
				continue
			}
			start, existed := c.starts[p]
			if !existed { // the offset may be that of an earlier topic, and the start skips nothing
				o = backup.Offset{Topic: o.Topic, Partition: o.Partition, Offset: p.log.Start}
			}
			if p.fault == nil && p.log.Start > max(start, o.Offset) {
				const sentence = "Records that a group had yet to read were deleted before they were copied"
				p.topic.addFault(faults, sentence, p.String())
			}
			o.Offset = min(o.Offset, p.log.End)
			g.Offsets = append(g.Offsets, o)
		}
		slices.SortFunc(g.Offsets, func(a, b backup.Offset) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		if len(g.Offsets) > 0 {
			r.point.Groups = append(r.point.Groups, g)
		}
	}
}

// keepPreviousGroups fills in the groups that could not be read, without their offsets in re-created topics.
func (r *run) keepPreviousGroups(c *cut, parts map[partitionKey]*partition) {
	for _, g := range r.previous.Groups {
		if _, read := c.groups[g.ID]; read {
			continue
		}
		g.Offsets = slices.DeleteFunc(g.Offsets, func(o backup.Offset) bool {
			p := parts[partitionKey{o.Topic, o.Partition}]
			return p == nil || p.previous == nil
		})
		c.groups[g.ID] = g
	}
}
