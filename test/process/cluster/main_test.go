package cluster

import (
	"flag"
	"testing"

	"weir/test/harness/testnode"
)

// Without Apache Kafka, these tests mostly wait. They run six at a time, as in make test-process, to stay within the
// default timeout of go test on few cores.
func TestMain(m *testing.M) {
	flag.Parse()
	if !testnode.Interop() {
		if err := flag.Set("test.parallel", "6"); err != nil {
			panic(err)
		}
		flag.Parse() // the command line takes precedence
	}
	m.Run()
}
