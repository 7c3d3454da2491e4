package producerperf

import (
	"bytes"
	"strings"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/ops/cli"
)

func TestSeedDecidesKeysAndValues(t *testing.T) {
	e := &cli.Env{Name: "kafka-producer-perf-test"}
	p, err := syntax().Parse(e, strings.Fields("--bootstrap-server 127.0.0.1:1 --topic t --num-records 1 --throughput -1 "+
		"--record 20 --key-distribution random --record-key-range 1000"))
	if err != nil {
		t.Fatal(err)
	}
	sample := func(seed uint64) (keys, values []byte) {
		k, longest := newKeys(p, rng.New(seed))
		v, _, err := newPayload(e, p, rng.New(seed))
		if err != nil || longest != 3 {
			t.Fatalf("the longest key has %d bytes, %v", longest, err)
		}
		for i := range int64(10) {
			keys, values = append(keys, k.at(i)...), append(values, v.at(i)...)
		}
		return keys, values
	}
	keys, values := sample(1)
	if k, v := sample(1); !bytes.Equal(k, keys) || !bytes.Equal(v, values) {
		t.Errorf("one seed gave %s %s, and then %s %s", keys, values, k, v)
	}
	if k, v := sample(2); bytes.Equal(k, keys) || bytes.Equal(v, values) {
		t.Errorf("two seeds gave %s %s and %s %s", keys, values, k, v)
	}
}
