package sharestore

import (
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
)

func TestUnknownCodecMeansNoCompression(t *testing.T) {
	for number, want := range map[string]batch.Codec{"4": batch.Zstd, "9": batch.None, "-1": batch.None} {
		s, _, err := config.Load("f", []byte("share.coordinator.state.topic.compression.codec="+number), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := (Options{}).WithSettings(s).Compression; got != want {
			t.Errorf("codec %s: got %v, want %v", number, got, want)
		}
	}
}
