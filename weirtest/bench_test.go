package weirtest_test

import (
	"fmt"
	"testing"

	"weir/weirtest"
)

// BenchmarkStart measures Start with one topic. The shutdown is not measured.
func BenchmarkStart(b *testing.B) {
	for _, nodes := range []int{1, 3} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				t := &fakeTest{TB: b}
				weirtest.Start(t, weirtest.Nodes(nodes), weirtest.Topic("orders", 3))
				b.StopTimer()
				t.cleanUp()
				if t.Failed() {
					b.Fatal(t.output.String())
				}
				b.StartTimer()
			}
		})
	}
}
