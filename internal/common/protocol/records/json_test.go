package records

import (
	"math"
	"testing"
)

func TestJSONValues(t *testing.T) {
	for want, v := range map[string]float64{
		"0.0": 0, "1.0": 1, "-2.5": -2.5, "0.001": 1e-3, "1.0E-4": 1e-4, "9999999.0": 9999999, "1.0E7": 1e7, "1.25E10": 1.25e10,
		`"NaN"`: math.NaN(), `"-Infinity"`: math.Inf(-1),
	} {
		if got := string(jsonFloat64(nil, v)); got != want {
			t.Errorf("%v: %s, want %s", v, got, want)
		}
	}
	if got := string(jsonString(nil, "a\"\\\n\t\x01\x1f\x7f<é\xff")); got != `"a\"\\\n\t\u0001\u001F`+"\x7f<é\uFFFD\"" {
		t.Error(got)
	}
}

func TestTypeName(t *testing.T) {
	for want, m := range map[string]Metadata{
		"NO_OP_RECORD": &NoOpRecord{}, "PRODUCER_IDS_RECORD": &ProducerIdsRecord{}, "ACCESS_CONTROL_ENTRY_RECORD": &AccessControlEntryRecord{},
	} {
		if got := TypeName(m); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// A message is shown with the fields of its version; tagged ones only when they are set.
func TestAppendJSON(t *testing.T) {
	m := NewPartitionChangeRecord()
	m.PartitionID, m.ISR = 3, []int32{1, 2}
	const want = `{"partitionId":3,"topicId":"AAAAAAAAAAAAAAAAAAAAAA","isr":[1,2]}`
	if got := string(m.AppendJSON(nil, 0)); got != want {
		t.Error(got)
	}
}
