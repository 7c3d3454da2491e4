// Package require decides whether produced records have the schemas that their topic requires.
//
// A broker's state of the registry may lack a schema that was just registered elsewhere. So an id that does not fit is
// only a doubt, until it has been judged by a state that was confirmed after the batch arrived.
package require

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
	"weir/internal/common/protocol/batch"
)

const (
	// maxFaults is how many records a refusal names.
	maxFaults = 100
	// maxWrongIDs bounds the searches of one batch that find nothing. Records with further ids stay unchecked.
	maxWrongIDs = 32
	// maxVerdicts bounds the schemas that one batch holds.
	maxVerdicts = 64
)

// Schema is what a stored version means.
type Schema struct {
	Names []string // see registry.Definition.TypeNames
	// Validate is nil if the version cannot be parsed, or if its rules disguise the payload.
	Validate func(schema.Payload) error
	// MemoryFor returns the most bytes that Validate holds for some data. It is nil if there are hardly any.
	MemoryFor func(data []byte) int
	// CheckVerifiable says why some records would stay unchecked, if any would.
	CheckVerifiable func() error
}

// Loader parses a version, or takes it from a cache.
type Loader func(*registry.State, *registry.Version) *Schema

// Strategy says how the subjects for a part of a record are named.
type Strategy uint8

// The strategies.
const (
	Unchecked       Strategy = iota
	TopicName                // TOPIC-key or TOPIC-value
	RecordName               // TYPE
	TopicRecordName          // TOPIC-TYPE
)

// Rule is the requirement of one topic.
type Rule struct {
	Topic      string
	Key, Value Strategy
	Context    string // as in a registry.Subject
	Full       bool   // the bytes must be valid too
	Trial      bool   // nothing is refused
}

// Findings are the records of a batch that do not meet a rule.
type Findings struct {
	Faults    []batch.RecordError // the first of the offending records; their texts have nothing of their content
	Offending int64
	Unchecked int64 // records that were let through without a verdict
}

// Inspection judges one batch. It implements batch.Inspector.
type Inspection struct {
	Findings

	rule        Rule
	state       *registry.State
	isConfirmed bool
	load        Loader
	pacer       *pace.Pacer // may be nil
	overtime    schema.Overtime

	key, value part
	passing    batch.PassingIDs
	verdicts   map[reference]*verdict // nil while the parts' last ones are all
	wrong      []*verdict
	isOver     bool // further records cannot change the outcome
}

// part is the keys or the values.
type part struct {
	isKey, isChecked bool
	last             *verdict
	passing          *batch.PassingID
}

// verdict is the judgement of one reference.
type verdict struct {
	reference
	fault  string  // "" if the id fits
	schema *Schema // nil unless the id fits and the check is full

	// These count the records with a doubt.
	first   int32
	records int64
}

// Begin starts an inspection. A confirmed state holds all that was registered before the batch arrived.
// The inspection must not be copied afterwards.
func (in *Inspection) Begin(rule Rule, state *registry.State, isConfirmed bool, load Loader) {
	*in = Inspection{rule: rule, state: state, isConfirmed: isConfirmed, load: load}
	in.key, in.value = newPart(true, rule.Key, &in.passing.Key), newPart(false, rule.Value, &in.passing.Value)
}

func newPart(isKey bool, strategy Strategy, passing *batch.PassingID) part {
	*passing = batch.NoID
	if strategy == Unchecked {
		*passing = batch.AnyID
	}
	return part{isKey: isKey, isChecked: strategy != Unchecked, passing: passing}
}

// NeedsWhole implements batch.Inspector.
func (in *Inspection) NeedsWhole() bool { return in.rule.Full && !in.isOver }

// SetPacer implements batch.Inspector.
func (in *Inspection) SetPacer(p *pace.Pacer) { in.pacer = p }

// SetClock lets the inspection run the patterns whose cost must be timed.
func (in *Inspection) SetClock(c schema.Clock) { in.overtime.Clock = c }

// MemoryFor implements batch.Inspector.
func (in *Inspection) MemoryFor(key, value []byte, headers *batch.SchemaHeaders) int {
	keyHeader, valueHeader := splitHeaders(headers)
	return max(in.measure(&in.key, key, keyHeader), in.measure(&in.value, value, valueHeader))
}

// measure returns the memory for the check of a key or a value.
func (in *Inspection) measure(p *part, data, header []byte) int {
	if in.isOver || !p.isChecked || data == nil {
		return 0
	}
	ref, payload, fault := readReference(data, header)
	if fault != "" {
		return 0
	}
	ref.isKey = p.isKey
	v := in.findVerdict(p, ref)
	if v == nil || v.schema == nil || v.schema.MemoryFor == nil {
		return 0
	}
	return v.schema.MemoryFor(payload.Data)
}

// Reject implements batch.Inspector.
func (in *Inspection) Reject(index int32, reason string) {
	if !in.isOver {
		in.addFault(batch.RecordError{Index: index, Message: reason})
	}
}

func splitHeaders(headers *batch.SchemaHeaders) (key, value []byte) {
	if headers == nil {
		return nil, nil
	}
	return headers.Key, headers.Value
}

// Inspect implements batch.Inspector.
func (in *Inspection) Inspect(index int32, key, value []byte, headers *batch.SchemaHeaders) {
	keyHeader, valueHeader := splitHeaders(headers)
	hasPassed := true
	if in.key.isChecked && key != nil {
		hasPassed = in.check(&in.key, index, key, keyHeader)
	}
	if hasPassed && in.value.isChecked && value != nil {
		in.check(&in.value, index, value, valueHeader)
	}
}

// PassingIDs implements batch.Inspector.
func (in *Inspection) PassingIDs() *batch.PassingIDs { return &in.passing }

// check judges a key or a value, and reports whether it has passed.
func (in *Inspection) check(p *part, index int32, data, header []byte) bool {
	if in.isOver {
		return false
	}
	ref, payload, fault := readReference(data, header)
	if fault != "" {
		in.addFault(describeFault(index, p.isKey, fault))
		return false
	}
	ref.isKey = p.isKey
	v := in.findVerdict(p, ref)
	switch {
	case v == nil:
		in.Unchecked++
	case v.fault != "" && in.isConfirmed:
		in.addFault(describeFault(index, p.isKey, v.fault))
	case v.fault != "":
		in.addDoubt(v, index)
	case !in.rule.Full:
		if !ref.isGUID {
			*p.passing = batch.PassingID(uint32(ref.id))
		}
		return true
	case v.schema.Validate == nil:
		in.Unchecked++
		return true
	default:
		in.pacer.Spend(1 + len(data)/pace.BytesPerStep)
		payload.Pacer, payload.Overtime = in.pacer, &in.overtime
		err := v.schema.Validate(payload)
		if errors.Is(err, schema.ErrUndecided) {
			in.Unchecked++
			return true
		}
		if err != nil {
			in.addFault(describeFault(index, p.isKey, "is not valid for its schema: "+err.Error()))
		}
		return err == nil
	}
	return false
}

// findVerdict returns nil for a new reference once the batch has had too many wrong ones.
func (in *Inspection) findVerdict(p *part, ref reference) *verdict {
	if p.last != nil && p.last.reference == ref {
		return p.last
	}
	if in.verdicts == nil && p.last != nil {
		in.verdicts = map[reference]*verdict{}
	}
	if p.last != nil && (p.last.fault != "" || len(in.verdicts) < maxVerdicts) {
		in.verdicts[p.last.reference] = p.last
	}
	v := in.verdicts[ref]
	if v == nil && len(in.wrong) == maxWrongIDs {
		return nil
	}
	if v == nil {
		v = in.judge(ref)
	}
	p.last = v
	return v
}

func (in *Inspection) judge(ref reference) *verdict {
	v := &verdict{reference: ref}
	var version *registry.Version
	version, v.fault = in.rule.findVersion(in.state, ref, in.load)
	switch {
	case version == nil:
		in.wrong = append(in.wrong, v)
	case in.rule.Full:
		v.schema = in.load(in.state, version)
	}
	return v
}

func (in *Inspection) addFault(fault batch.RecordError) {
	in.Offending++
	if len(in.Faults) < maxFaults {
		in.Faults = append(in.Faults, fault)
	}
	in.isOver = !in.rule.Trial && len(in.Faults) == maxFaults
}

func describeFault(index int32, isKey bool, fault string) batch.RecordError {
	if isKey {
		return batch.RecordError{Index: index, Message: "the key " + fault}
	}
	return batch.RecordError{Index: index, Message: "the value " + fault}
}

func (in *Inspection) addDoubt(v *verdict, index int32) {
	if v.records == 0 {
		v.first = index
	}
	v.records++
	in.isOver = !in.rule.Trial
}

// HasDoubts reports whether some ids have yet to be judged by a confirmed state.
func (in *Inspection) HasDoubts() bool { return !in.isConfirmed && len(in.wrong) > 0 }

// Doubt implements batch.Inspector. A trial does not wait, and leaves its doubts to Doubts.Settle.
func (in *Inspection) Doubt() error {
	if in.HasDoubts() && !in.rule.Trial {
		return batch.ErrDoubt
	}
	return nil
}

// Refusal implements batch.Inspector.
func (in *Inspection) Refusal() error {
	if in.Offending == 0 || in.rule.Trial {
		return nil
	}
	first := in.Faults[0]
	return &batch.RefusedError{InvalidRecordError: &batch.InvalidRecordError{
		Code: kerr.InvalidRecord.Code, RecordErrors: in.Faults,
		Message: fmt.Sprintf("Topic %s requires its schemas. In record %d of the batch, %s",
			in.rule.Topic, first.Index, first.Message),
	}}
}

// Doubts are the ids that a trial could not judge at once. They hold neither records nor schemas.
type Doubts struct {
	rule  Rule
	wrong []*verdict
}

// Doubts returns what is left to decide, if HasDoubts.
func (in *Inspection) Doubts() Doubts { return Doubts{in.rule, in.wrong} }

// Settle judges the ids by a confirmed state. With nil, which stands for none, their records count as unchecked.
func (d Doubts) Settle(state *registry.State, load Loader) (found Findings) {
	for _, v := range d.wrong {
		if v.records == 0 { // it was only measured, because its record had another fault
			continue
		}
		if state == nil {
			found.Unchecked += v.records
			continue
		}
		version, fault := d.rule.findVersion(state, v.reference, load)
		switch {
		case version == nil:
			found.Offending += v.records
			found.Faults = append(found.Faults, describeFault(v.first, v.isKey, fault))
		case d.rule.Full:
			found.Unchecked += v.records // their bytes are gone
		}
	}
	return found
}
