package clients

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// flinkAvroLibraries returns the folder of Flink's Avro format, which contains Confluent's Java client.
func flinkAvroLibraries(t *testing.T) string {
	const version = "2.2.0"
	var commands [][]string
	// The test needs few of the dependencies that these jars declare.
	for _, artifact := range []string{
		"org.apache.flink:flink-sql-avro-confluent-registry:" + version,
		"org.apache.flink:flink-core:" + version,
		"org.apache.flink:flink-core-api:" + version,
		"org.slf4j:slf4j-api:1.7.36",
	} {
		commands = append(commands,
			[]string{"mvn", "-q", "-B", "-U", "dependency:copy", "-Dartifact=" + artifact, "-DoutputDirectory=."})
	}
	return fetchOnce(t, "flink-avro-"+version, nil, commands...)
}

// TestFlinkAvro registers schemas with references, which Java's records then carry inlined.
func TestFlinkAvro(t *testing.T) {
	together(t)
	libraries := flinkAvroLibraries(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{})})
	c.Nodes[0].EnableRegistry(t)
	c.Start(t)
	program := clientlib.JavaProgram(t, libraries, "FlinkAvro", []string{"testdata/flink/FlinkAvro.java"},
		"http://"+c.Nodes[0].RegistryAddr())
	program.Stderr = t.Output()
	output, err := program.Output()
	failOn(t, err)
	const want = `orders-value: registered 4, found 4, found normalized 4, resolved as in Java true
events-value: registered 5, found 5, found normalized 5, resolved as in Java true
lookup only: id 4, versions [1], read {"item": {"price": {"cents": 500}}, "tax": {"sum": {"cents": 95}}}
auto-registration: id 4, versions [1], read {"item": {"price": {"cents": 500}}, "tax": {"sum": {"cents": 95}}}
lookup of a new schema: error 40403
invalid default: error 42201
no default: error 409
new schema: id 6, versions [1, 2], read {"note": "fragile"}
old record: id 4, versions [1, 2], read {"note": "none"}
`
	if diff := cmp.Diff(want, string(output)); diff != "" {
		t.Errorf("the program's output (-want +got):\n%s", diff)
	}
}
