package metrics

import (
	"math"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Field numbers of Prometheus' metrics.proto.
const (
	familyName, familyHelp, familyType, familyMetric protowire.Number = 1, 2, 3, 4
	metricLabel, metricGauge, metricCounter          protowire.Number = 1, 2, 3
	labelName, labelValue                            protowire.Number = 1, 2
	sampleValue                                      protowire.Number = 1 // of a gauge or counter
)

// writeProtoColumn writes a column as a MetricFamily. It holds the encoded bytes of that one family, and no object for a series.
func writeProtoColumn[T any](w *seriesWriter, rows []T, labels func(labelSet, *T) labelSet, c column[T]) error {
	kind, sample := dto.MetricType_GAUGE, metricGauge
	if c.isCounter() {
		kind, sample = dto.MetricType_COUNTER, metricCounter
	}
	w.family = appendProtoBytes(appendProtoBytes(w.family[:0], familyName, c.name), familyHelp, c.help)
	w.family = protowire.AppendVarint(protowire.AppendTag(w.family, familyType, protowire.VarintType), uint64(kind))
	headerLen := len(w.family)
	for i := range rows {
		v := c.value(&rows[i])
		if v == Unknown {
			continue
		}
		var value [9]byte
		encoded := protowire.AppendFixed64(protowire.AppendTag(value[:0], sampleValue, protowire.Fixed64Type), math.Float64bits(float64(v)))
		w.series = appendProtoBytes(labels(labelSet{encoded: w.series[:0], protobuf: true}, &rows[i]).encoded, sample, encoded)
		w.family = appendProtoBytes(w.family, familyMetric, w.series)
	}
	if len(w.family) == headerLen {
		return nil
	}
	return w.writeFamily()
}

func (w *seriesWriter) writeFamily() error {
	if w.format.FormatType() != expfmt.TypeProtoDelim { // protobuf's text forms, which only people read
		var family dto.MetricFamily
		if err := proto.Unmarshal(w.family, &family); err != nil {
			return err
		}
		return expfmt.NewEncoder(w.out, w.format).Encode(&family)
	}
	w.series = protowire.AppendVarint(w.series[:0], uint64(len(w.family)))
	if _, err := w.out.Write(w.series); err != nil {
		return err
	}
	_, err := w.out.Write(w.family)
	return err
}

func appendProtoLabel[V string | []byte](b []byte, name string, value V) []byte {
	size := protowire.SizeTag(labelName) + protowire.SizeBytes(len(name)) + protowire.SizeTag(labelValue) + protowire.SizeBytes(len(value))
	b = protowire.AppendVarint(protowire.AppendTag(b, metricLabel, protowire.BytesType), uint64(size))
	return appendProtoBytes(appendProtoBytes(b, labelName, name), labelValue, value)
}

func appendProtoBytes[V string | []byte](b []byte, field protowire.Number, value V) []byte {
	return append(protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(len(value))), value...)
}
