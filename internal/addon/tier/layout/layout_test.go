package layout

import (
	"bytes"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"weir/internal/addon/tier"
)

// recorded is a manifest that Aiven's plug-in 1.0.0 wrote under Apache Kafka 4.3.1.
const recorded = `{"version":"1","chunkIndex":{"type":"variable","originalChunkSize":262144,"originalFileSize":974244,` +
	`"transformedChunks":"KLUv/SATmQAAAAAABAAAGRcCAfUBaQAAAAASJg=="},"segmentIndexes":{"offset":{"position":0,"size":80},` +
	`"timestamp":{"position":80,"size":60},"producerSnapshot":{"position":140,"size":102},"leaderEpoch":{"position":242,"size":8},` +
	`"transaction":{"position":250,"size":34}},"compression":true,"remoteLogSegmentMetadata":{"remoteLogSegmentId":{"topicIdPartition":` +
	`{"topicId":"C499MvXoTHmqu_vLPRGsaA","topicPartition":{"topic":"t","partition":0}},"id":"H6y7y4fWQqyL3AKFOqFlFQ"},"startOffset":10,` +
	`"endOffset":4487,"maxTimestampMs":1798284388010,"brokerId":1,"eventTimestampMs":1798284394850,"segmentLeaderEpochs":{"0":10},"txnIdxEmpty":false}}`

const (
	aivenKey = "t-C499MvXoTHmqu_vLPRGsaA/0/00000000000000000000-s-bNjt10QOOzsibv49lFrA.rsm-manifest"
	localKey = "lagbytes-0-BhEKz41oQt6kcgYpsVoN8Q/00000000000000002000-YK88IkEzTMScTb7oaDa1nQ.leader_epoch_checkpoint"
)

func TestManifestMatchesThePlugin(t *testing.T) {
	m, err := ParseManifest([]byte(recorded), new(Zstd))
	if err != nil || m.Chunks.Start(m.Chunks.Count()) != 24777 {
		t.Fatal(m, err)
	}
	// Our zstd frames have a checksum, so the chunk sizes are compared once they are unpacked.
	frame := regexp.MustCompile(`KLUv[^"]*`)
	text, _ := m.Encode(new(Zstd))
	again, err := ParseManifest(text, new(Zstd))
	if frame.ReplaceAllString(string(text), "") != frame.ReplaceAllString(recorded, "") || !reflect.DeepEqual(again, m) {
		t.Errorf("%s, %v", text, err)
	}
}

func TestManifestLimits(t *testing.T) {
	for _, change := range [][2]string{
		{`"1"`, `"2"`}, {"262144", "0"}, {"974244", "-1"}, {"974244", "9"}, {"variable", "fixed"}, {"variable", "other"},
		{`262144,"originalFileSize":974244`, `1,"originalFileSize":2000000000`}, {`262144,"originalFileSize":974244`, `500000000,"originalFileSize":2000000000`},
		{`"size":80`, `"size":2000000000`}, {`"position":80`, `"position":-1`}, {`"offset"`, `"other"`}, {"KLUv", "AAAA"},
	} {
		if _, err := ParseManifest([]byte(strings.Replace(recorded, change[0], change[1], 1)), new(Zstd)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%v: %v", change, err)
		}
	}
}

func TestFramesStateTheirSizeAndKeepToIt(t *testing.T) {
	z := new(Zstd)
	for _, size := range []int{1, 255, 3 << 20} {
		frame, _ := z.Compress(nil, make([]byte, size))
		var h zstd.Header
		if err := h.Decode(frame); err != nil || !h.HasFCS || h.FrameContentSize != uint64(size) {
			t.Errorf("%d: %+v, %v", size, h, err)
		}
		if plain, err := z.Decompress(nil, frame, int64(size)); len(plain) != size {
			t.Error(size, err)
		}
		if _, err := z.Decompress(nil, frame, int64(size-1)); !errors.Is(err, ErrCorrupt) {
			t.Error(size, err)
		}
	}
}

func TestChunkSizesOfEveryWidth(t *testing.T) {
	for _, sizes := range [][]int64{{7}, {7, 1}, {7, 262, 1}, {7, 263, 1}, {1 << 17, 7, 1}, {7, 1 << 25, 1}} {
		c := VariableChunks(int64(len(sizes)), 1, sizes)
		if got, err := decodeSizes(c.encodeSizes(), c.Count()); !slices.Equal(got, sizes) {
			t.Error(sizes, got, err)
		}
	}
}

func TestKeys(t *testing.T) {
	for kind, key := range map[Kind]string{Aiven: aivenKey, Local: localKey} {
		if s, _ := kind.ParseKey(key); s == nil {
			t.Error(key)
		}
		for _, other := range []string{"other/" + key, "../" + key, key + ".tmp", strings.Replace(key, "/000", "/00", 1)} {
			if s, _ := kind.ParseKey(other); s != nil {
				t.Error(other)
			}
		}
		if _, err := kind.Stem(&tier.Segment{Partition: tier.Partition{Topic: "a/../../b"}}); err == nil {
			t.Error("a topic name may hold a path")
		}
	}
}

func TestCustomMetadataAreTaggedFields(t *testing.T) {
	c := Custom{Bytes: new(int64(100)), Prefix: new(""), Stem: new("k")}
	encoded := []byte{3, 0, 2, 0xc8, 1, 1, 1, 1, 2, 2, 2, 'k'}
	if got, err := ParseCustom(encoded); !bytes.Equal(c.Encode(), encoded) || !reflect.DeepEqual(got, c) {
		t.Error(c.Encode(), got, err)
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{recorded, aivenKey, localKey, "\x01\x02\x02\x02k", "\x00\x00\x00\x02\x00\x00\x00\x07\x01\x00\x00\x00\x00\x01"} {
		f.Add([]byte(seed))
	}
	z := new(Zstd)
	f.Fuzz(func(t *testing.T, data []byte) {
		ParseCustom(data)
		for count := range int64(4) {
			decodeSizes(data, count)
		}
		for _, kind := range []Kind{Aiven, Local} {
			if s, suffix := kind.ParseKey(string(data)); s != nil {
				if stem, _ := kind.Stem(s); stem+suffix != string(data) {
					t.Error(stem, suffix)
				}
			}
		}
		if m, err := ParseManifest(data, z); err == nil {
			if c := m.Chunks; c.Count() > 0 && c.Start(c.Count()) <= c.Start(c.Count()-1) {
				t.Errorf("%+v", c)
			}
		}
	})
}
