package network

import (
	"fmt"
	"testing"

	"weir/internal/common/config"
)

func TestBuffersOfKafkasSampleFileAreLeftToTheKernel(t *testing.T) {
	for size, want := range map[int]int{102400: 0, 65536: 65536, 1 << 20: 1 << 20} {
		file := fmt.Appendf(nil, "socket.send.buffer.bytes=%d\nsocket.receive.buffer.bytes=%[1]d\n", size)
		s, _, err := config.Load("test", file, nil)
		if err != nil {
			t.Fatal(err)
		}
		o := Options{}.WithSettings(config.NewEffective(s, nil, nil))
		if o.SendBuffer != want || o.ReceiveBuffer != want {
			t.Errorf("%d gives buffers of %d and %d", size, o.SendBuffer, o.ReceiveBuffer)
		}
	}
}
