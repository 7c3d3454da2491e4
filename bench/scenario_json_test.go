package bench

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"weir/internal/common/protocol/batch"
)

func TestFloorDecompressesEveryCodec(t *testing.T) {
	const records = 100
	build := func(codec batch.Codec) []batch.Batch {
		o := batch.NewOptions()
		o.Codec = codec
		builder, random := batch.NewBuilder(o), rand.New(rand.NewPCG(1, 1))
		for i := range records {
			value := appendEvent(nil, i, random)
			if !json.Valid(value) || len(value) < 170 || len(value) > 200 {
				t.Fatalf("not JSON of about 185 bytes: %s", value)
			}
			builder.Append(0, nil, value, nil)
		}
		built := builder.Build()
		return []batch.Batch{built, built}
	}
	plain := build(batch.None)
	for _, codec := range []batch.Codec{batch.Gzip, batch.Snappy, batch.Lz4, batch.Zstd} {
		batches := build(codec)
		if size, err := decompressAll(batches); err != nil || size != int64(2*len(plain[0].RecordBytes())) {
			t.Errorf("%s: %d bytes (%v), want twice %d", codec, size, err, len(plain[0].RecordBytes()))
		}
		if err := checkCodec(batches, codec); err != nil {
			t.Error(err)
		}
		if checkCodec(append(batches, plain[0]), codec) == nil {
			t.Errorf("%s: a third of the records is uncompressed, and is accepted", codec)
		}
	}
}
