package cleaner

import (
	"fmt"
	"testing"

	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

func TestRetryOfACompactedBatchIsADuplicateAfterARestart(t *testing.T) {
	numbered := func(sequence int32) spec { return spec{id: 7, seq: sequence, recs: []kv{{"a", fmt.Sprint(sequence)}}} }
	restart := func(e *env) {
		if err := e.log.Close(); err != nil {
			e.t.Fatal(err)
		}
		e.point = e.log.LogEnd()
		e.open(true)
		e.log.SetHighWatermark(e.log.LogEnd())
	}
	cleanAgain := func(e *env) {
		e.puts("b=1")
		e.roll()
		e.clean()
	}
	const kept = "3-3[] 4-4[] 5-5[] 6-6[] 7-7[7:a=7]"
	for name, c := range map[string]struct {
		steps []func(*env)
		want  string
	}{
		"compacted before": {[]func(*env){(*env).clean, restart}, kept},
		"compacted after":  {[]func(*env){restart, (*env).clean}, kept},
		"compacted twice":  {[]func(*env){(*env).clean, restart, cleanAgain}, kept + " 8-8[8:b=1]"},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t, nil)
			for sequence := range int32(8) {
				e.produce(numbered(sequence))
			}
			e.roll()
			for _, step := range c.steps {
				step(e)
			}
			for sequence := int32(3); sequence < 8; sequence++ {
				retry := build(numbered(sequence), e.clock.Now().UnixMilli())
				asLeader := storage.Append{Assign: true, LeaderEpoch: 4, Origin: producer.OriginClient}
				got, err := e.log.Append(retry, asLeader)
				if err != nil || !got.Duplicate || got.FirstOffset != int64(sequence) {
					t.Errorf("the retry of sequence %d: %+v, %v", sequence, got, err)
				}
			}
			e.expect(c.want)
		})
	}
}

func TestNoHeaderStaysThatNobodyCanRepeat(t *testing.T) {
	e := newEnv(t, nil)
	e.produce(spec{id: 7, recs: []kv{{"a", "1"}}})
	e.produce(spec{id: 7, epoch: 1, recs: []kv{{"a", "2"}}})
	e.produce(spec{id: 8, txn: true, recs: []kv{{"b", "1"}}})
	e.produce(spec{id: 8, txn: true, seq: 1, recs: []kv{{"b", "2"}}})
	e.marker(8, 0, false)
	e.roll()
	e.clean()
	e.expect("1-1[1:a=2] 3-3[3:b=2] 4-4(control)[4:commit]")
}

func TestOnlyFiveHeadersOfASlowProducerStay(t *testing.T) {
	e := newEnv(t, nil)
	for sequence := range int32(8) {
		e.produce(spec{id: 7, seq: sequence, recs: []kv{{"a", "1"}}})
		e.roll()
		e.clean()
	}
	e.expect("3-3[] 4-4[] 5-5[] 6-6[] 7-7[7:a=1]")
}
