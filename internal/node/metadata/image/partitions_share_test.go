package image

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

// A field that sameChange overlooks would give a partition the state of another.
func TestSameChangeComparesEveryField(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[records.PartitionChangeRecord]()) {
		var a, b records.PartitionChangeRecord
		switch v := reflect.ValueOf(&b).Elem().FieldByIndex(field.Index); {
		case slices.Contains([]string{"TopicID", "PartitionID", "UnknownTags"}, field.Name):
			continue
		case v.CanInt():
			v.SetInt(1)
		default:
			v.Set(reflect.MakeSlice(field.Type, 0, 0))
		}
		if sameChange(&a, &b) {
			t.Errorf("%s is not compared", field.Name)
		}
	}
}

func TestOneDeltaAgreesWithOneForEachRecord(t *testing.T) {
	random, topic := rand.New(rand.NewPCG(1, 2)), uuid.UUID{1}
	numbers := []int32{200, 0, math.MaxInt32, 1, 2, 64, 63}
	whole, stepwise := NewDelta(New()), New()
	replay := func(r records.Metadata) {
		step := NewDelta(stepwise)
		for _, d := range []*Delta{whole, step} {
			if err := d.Replay(records.Versioned{Record: r}); err != nil {
				t.Fatal(err)
			}
		}
		stepwise = step.Image()
	}
	replay(&records.TopicRecord{Name: "t", TopicID: topic})
	for _, n := range numbers {
		replay(&records.PartitionRecord{TopicID: topic, PartitionID: n, Replicas: []int32{0, 1}, ISR: []int32{0, 1}})
	}
	for range 50 {
		earlier, wantEarlier := whole.Image(), stepwise
		for _, n := range slices.Repeat(numbers, 3) {
			replay(&records.PartitionChangeRecord{TopicID: topic, PartitionID: n, Leader: random.Int32N(3) - 1})
		}
		if !whole.Image().Equal(stepwise) || !earlier.Equal(wantEarlier) {
			t.Fatal("the images differ")
		}
	}
	if got := whole.ChangedPartitions(topic); !slices.Equal(got, slices.Sorted(slices.Values(numbers))) {
		t.Errorf("changed partitions: %v", got)
	}
}
