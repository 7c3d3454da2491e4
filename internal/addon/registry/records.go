package registry

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
)

// Topic has one compacted partition with the registry's records.
const Topic = "_schemas"

// Record is a record of the topic.
type Record struct {
	Offset int64 // set only when it is read
	Key    []byte
	Value  []byte // nil in a tombstone
}

// ValidOnlyAt returns a record that is ignored at any other offset, as Redpanda's are. Its key is unique, so compaction
// removes no other record in its favour.
func (r Record) ValidOnlyAt(offset int64) Record {
	r.Key = fmt.Appendf(nil, `%s,"seq":%d}`, bytes.TrimSuffix(r.Key, []byte("}")), offset)
	return r
}

type keyType string

const (
	keySchema        keyType = "SCHEMA"
	keyConfig        keyType = "CONFIG"
	keyMode          keyType = "MODE"
	keyDeleteSubject keyType = "DELETE_SUBJECT"
	keyClearSubject  keyType = "CLEAR_SUBJECT"
	keyContext       keyType = "CONTEXT"
	keyNoop          keyType = "NOOP"
)

// highestIDName is the subject of the NOOP record with a context's highest id. It keeps the key apart from those of other
// registries' NOOP records, which are tombstones.
const highestIDName = meaning.HighestIDSubject

// key is what a record is about, however it is spelled.
type key struct {
	kind    keyType
	subject Subject
	version int32
}

// encode returns the standard spelling.
func (k key) encode() []byte {
	subject := []byte("null")
	if k.subject != (Subject{}) {
		subject = marshal(k.subject.String())
	}
	switch k.kind {
	case keySchema:
		return fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%s,"version":%d,"magic":1}`, subject, k.version)
	case keyContext:
		return fmt.Appendf(nil, `{"keytype":"CONTEXT","tenant":"default","context":%s,"magic":0}`, marshal(k.subject.Context))
	}
	return fmt.Appendf(nil, `{"keytype":"%s","subject":%s,"magic":0}`, k.kind, subject)
}

// decodeKey also returns the offset at which Redpanda meant to write the record, if it is one of Redpanda's.
func decodeKey(data []byte) (k key, sequence *int64, err error) {
	var fields struct {
		Kind     keyType `json:"keytype"`
		Subject  string  `json:"subject"`
		Context  string  `json:"context"`
		Version  int32   `json:"version"`
		Sequence *int64  `json:"seq"`
	}
	if err = json.Unmarshal(data, &fields); err != nil {
		return k, nil, fmt.Errorf("invalid key: %w", err)
	}
	k = key{fields.Kind, ParseSubject(fields.Subject), fields.Version}
	if k.kind == keyContext {
		k.subject = Subject{Context: ParseContext(fields.Context)}
	}
	if k.kind == "" || k.kind == keySchema && k.version < 1 {
		return k, nil, fmt.Errorf("incomplete key %.200q", data)
	}
	return k, fields.Sequence, nil
}

type schemaValue struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	GUID    string `json:"guid,omitempty"`
	MD5     string `json:"md5,omitempty"` // Confluent's form of a GUID that it cannot compute, in base64
	Definition
	Deleted bool `json:"deleted"`
}

// storedGUID returns the GUID of a value as it was stored, or "" if that is its digest.
func (v schemaValue) storedGUID() string {
	if v.GUID != "" {
		return strings.ToLower(v.GUID)
	}
	if sum, err := base64.StdEncoding.DecodeString(v.MD5); err == nil && len(sum) > 0 {
		return formatGUID(sum)
	}
	if isAbsent(v.Metadata) && isAbsent(v.RuleSet) {
		return ""
	}
	return v.standardGUID()
}

type deleteSubjectValue struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

type modeValue struct {
	Mode Mode `json:"mode"`
}

type contextValue struct {
	Tenant  string `json:"tenant"`
	Context string `json:"context"`
}

type highestIDValue struct {
	HighestID int32 `json:"highestId"`
}

// marshal encodes a value whose raw messages came from a decoder. Like other registries, it does not escape HTML.
func marshal(value any) []byte {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		panic(fmt.Sprintf("BUG: cannot encode %T: %v", value, err))
	}
	return out.Bytes()[:out.Len()-1]
}

func newRecord(kind keyType, subject Subject, value any) Record {
	return Record{Key: key{kind: kind, subject: subject}.encode(), Value: marshal(value)}
}

func (v *Version) key() key { return key{keySchema, v.Subject, v.Number} }

func (v *Version) encode(deleted bool) Record {
	value := schemaValue{Subject: v.Subject.String(), Version: v.Number, ID: v.ID, Definition: v.Definition, Deleted: deleted}
	// Older registries know neither field, so each is written only where a reader would compute another GUID.
	if v.digestIsGUID && v.GUID != v.standardGUID() {
		value.MD5 = base64.StdEncoding.EncodeToString(parseGUID(v.GUID))
	}
	if !v.digestIsGUID && (v.GUID != v.digest() || v.GUID != v.standardGUID()) {
		value.GUID = v.GUID
	}
	return Record{Key: v.key().encode(), Value: marshal(value)}
}

// spellingsOf returns those of a key that have a value in the topic, oldest first.
func (s *State) spellingsOf(k key) []string {
	standard := string(k.encode())
	spellings, listed := s.spellings.Get(standard)
	if !listed && k.kind == keySchema && s.versions.first(k.subject.String(), k.version) != nil {
		return []string{standard}
	}
	return spellings
}

// tombstones returns one for each spelling of a key that has a value, oldest first, so that compaction never uncovers an older one.
func (s *State) tombstones(k key) []Record {
	var records []Record
	for _, spelling := range s.spellingsOf(k) {
		records = append(records, Record{Key: []byte(spelling)})
	}
	return records
}

// saveHighestID returns the record that stores the highest id of a context, unless the topic has it.
func (s *State) saveHighestID(context string) []Record {
	ids, _ := s.ids.Get(context)
	if ids.saved >= ids.highest {
		return nil
	}
	return []Record{newRecord(keyNoop, Subject{context, highestIDName}, highestIDValue{ids.highest})}
}

// Repairs returns the records that keep compaction from undoing another registry's deletions, or from freeing their ids.
// They change nothing that a client sees. The writer appends them before any others.
func (s *State) Repairs() []Record {
	var records []Record
	for context, ids := range sorted.All(s.ids) {
		if s.byID.first(context, ids.highest) == nil {
			records = append(records, s.saveHighestID(context)...)
		}
	}
	for k := range sorted.Values(s.orphans) {
		records = append(records, s.tombstones(k)...)
	}
	return records
}
