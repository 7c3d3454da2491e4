package otlp

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"weir/internal/addon/telemetry"
)

// Field numbers of OTLP. A client's MetricsData and a collector's ExportMetricsServiceRequest have the same encoding.
const (
	fieldResourceMetrics = 1 // of both
	fieldResource        = 1 // of ResourceMetrics
	fieldScopeMetrics    = 2
	fieldSchemaURL       = 3
	fieldAttribute       = 1 // of Resource
	fieldKey             = 1 // of KeyValue
	fieldValue           = 2
	fieldString          = 1 // of AnyValue

	fieldPartialSuccess = 1 // of ExportMetricsServiceResponse
	fieldRejectedPoints = 1 // of ExportMetricsPartialSuccess
)

// maxGrowth limits the bytes that labels add to a push: each resource gets them, and a client chooses their number and size.
const maxGrowth = 1 << 20

var errGrowth = fmt.Errorf("the client's labels would add more than %d bytes", maxGrowth)

// field is one field of a protobuf message.
type field struct {
	number  protowire.Number
	kind    protowire.Type
	encoded []byte // with its tag
	content []byte // without tag and length
}

func (f field) is(number protowire.Number) bool {
	return f.number == number && f.kind == protowire.BytesType
}

// eachField calls visit for every field of a message, up to the first error.
func eachField(message []byte, visit func(field) error) error {
	for len(message) > 0 {
		number, kind, tag := protowire.ConsumeTag(message)
		if tag < 0 {
			return protowire.ParseError(tag)
		}
		if kind == protowire.StartGroupType { // OTLP has none, and skipping one recurses
			return errors.New("unexpected protobuf group")
		}
		n := protowire.ConsumeFieldValue(number, kind, message[tag:])
		if n < 0 {
			return protowire.ParseError(n)
		}
		f := field{number, kind, message[:tag+n], message[tag : tag+n]}
		if kind == protowire.BytesType {
			f.content, _ = protowire.ConsumeBytes(f.content) // the length was checked above
		}
		if err := visit(f); err != nil {
			return err
		}
		message = message[tag+n:]
	}
	return nil
}

func appendField(dst []byte, number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, number, protowire.BytesType), content)
}

// resourceMetrics is a ResourceMetrics taken apart.
type resourceMetrics struct {
	resource []byte // the fields of the Resource
	schema   []byte // an encoded field, or empty
	scopes   []byte // encoded fields
}

// parseResourceMetrics leaves out the attributes that have the name of a label. It does not look inside the metrics.
func parseResourceMetrics(message []byte, labels []telemetry.Label) (r resourceMetrics, err error) {
	keep := func(f field) error {
		clashes := false
		if f.is(fieldAttribute) {
			err := eachField(f.content, func(part field) error {
				named := func(l telemetry.Label) bool { return l.Name == string(part.content) }
				clashes = clashes || part.is(fieldKey) && slices.ContainsFunc(labels, named)
				return nil
			})
			if err != nil {
				return err
			}
		}
		if !clashes {
			r.resource = append(r.resource, f.encoded...)
		}
		return nil
	}
	err = eachField(message, func(f field) error {
		switch {
		case f.is(fieldResource):
			return eachField(f.content, keep)
		case f.is(fieldScopeMetrics):
			r.scopes = append(r.scopes, f.encoded...)
		case f.is(fieldSchemaURL):
			r.schema = f.encoded
		}
		return nil
	})
	return r, err
}

// addLabels returns a MetricsData with the labels as attributes of every resource, in place of any with their names.
// Neighbours with equal resources are merged, because the Java client repeats its resource for every metric.
func addLabels(metrics []byte, labels []telemetry.Label) ([]byte, error) {
	var attributes, out []byte
	for _, l := range labels {
		value := appendField(nil, fieldString, []byte(strings.ToValidUTF8(l.Value, "\uFFFD")))
		attributes = appendField(attributes, fieldAttribute, appendField(appendField(nil, fieldKey, []byte(l.Name)), fieldValue, value))
	}
	var open resourceMetrics
	flush := func() error {
		if len(open.scopes) == 0 {
			return nil
		}
		resource := appendField(nil, fieldResource, slices.Concat(open.resource, attributes))
		if out = appendField(out, fieldResourceMetrics, slices.Concat(resource, open.scopes, open.schema)); len(out) > len(metrics)+maxGrowth {
			return errGrowth
		}
		return nil
	}
	err := eachField(metrics, func(f field) error {
		if !f.is(fieldResourceMetrics) {
			return nil
		}
		next, err := parseResourceMetrics(f.content, labels)
		if err != nil {
			return err
		}
		if bytes.Equal(next.resource, open.resource) && bytes.Equal(next.schema, open.schema) {
			open.scopes = append(open.scopes, next.scopes...)
			return nil
		}
		err = flush()
		open = next
		return err
	})
	if err == nil {
		err = flush()
	}
	if err != nil {
		return nil, fmt.Errorf("OTLP metrics: %w", err)
	}
	return out, nil
}

// rejectedPoints returns how many data points a collector's response says it rejected.
func rejectedPoints(response []byte) (points uint64, err error) {
	err = eachField(response, func(f field) error {
		if !f.is(fieldPartialSuccess) {
			return nil
		}
		return eachField(f.content, func(f field) error {
			if f.number == fieldRejectedPoints && f.kind == protowire.VarintType {
				points, _ = protowire.ConsumeVarint(f.content) // eachField has checked it
			}
			return nil
		})
	})
	return points, err
}
