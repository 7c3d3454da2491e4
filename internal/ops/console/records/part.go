package records

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/schemas"
)

// part is a record's key or value. The names of its form fields begin with it.
type part string

const (
	keyPart   part = "key"
	valuePart part = "value"
)

func bothParts() []part { return []part{keyPart, valuePart} }

func (p part) field(name string) string { return string(p) + "-" + name }

func (p part) title() string { return strings.ToUpper(string(p[:1])) + string(p[1:]) }

func (p part) label(name string) string { return p.title() + " " + name }

func (p part) subject(topic string) string { return topic + "-" + string(p) }

func (p part) of(rec *kgo.Record) []byte {
	if p == keyPart {
		return rec.Key
	}
	return rec.Value
}

func (p part) hasIDHeader(rec *kgo.Record) bool {
	name := schemas.IDHeader(string(p))
	return slices.ContainsFunc(rec.Headers, func(header kgo.RecordHeader) bool { return header.Key == name })
}

func (p part) hasSchemaID(rec *kgo.Record) bool {
	id, _, err := new(sr.ConfluentHeader).DecodeID(p.of(rec))
	return err == nil && id > 0 || p.hasIDHeader(rec)
}
