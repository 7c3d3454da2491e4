//go:build interop

package network

import (
	"net"
	"os"
	"strings"
	"sync"
	"testing"
)

// TestRecordTranscripts rewrites the file from a running Kafka: WEIR_KAFKA_SASL="OPEN=host:port SHORT=host:port".
func TestRecordTranscripts(t *testing.T) {
	addresses := map[string]string{}
	for _, pair := range strings.Fields(os.Getenv("WEIR_KAFKA_SASL")) {
		listener, address, _ := strings.Cut(pair, "=")
		addresses[listener] = address
	}
	if len(addresses) == 0 {
		t.Skip("WEIR_KAFKA_SASL names no running Apache Kafka")
	}
	transcripts := readTranscripts(t)
	var wg sync.WaitGroup
	for i, transcript := range transcripts {
		listener, _, _ := strings.Cut(transcript, ":")
		nc, err := net.Dial("tcp", addresses[listener])
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		wg.Go(func() { transcripts[i] = replay(nc, transcript) })
	}
	wg.Wait()
	if err := os.WriteFile(transcriptFile, []byte(strings.Join(transcripts, "\n\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}
