package clients

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

var pythonSerializers = []string{
	"confluent-kafka[avro,json,protobuf]==" + clientlib.LibrdkafkaVersion, "grpcio-tools==1.85.1",
}

func javaScriptSerializers(t *testing.T) *exec.Cmd {
	return node(t, "serializers.js", "@confluentinc/schemaregistry", "1.10.1")
}

// serdeJob asks a program to deserialize Payload or, without one, to serialize Value.
type serdeJob struct {
	Format      sr.SchemaType  `json:"format"`
	Topic       string         `json:"topic"`
	Schema      string         `json:"schema"` // if empty, the serializer derives one
	ImportName  string         `json:"importName"`
	Import      string         `json:"import"`
	Descriptors []byte         `json:"descriptors"` // for Protobuf, in place of generated code
	Value       map[string]any `json:"value,omitempty"`
	Payload     []byte         `json:"payload,omitempty"`
	Message     string         `json:"message,omitempty"` // of Protobuf; shop.Order by default
	UseLatest   bool           `json:"useLatest"`         // for Protobuf in Go, in place of registering
}

type serdeResult struct {
	Value   map[string]any
	Payload []byte
	Error   string
}

// serdeProgram runs each job with a new client of one node, so that nothing comes from a cache.
type serdeProgram struct {
	language string
	command  *exec.Cmd
	node     *testnode.Node
	derives  bool // Avro and JSON schemas from values
}

func (p serdeProgram) run(t *testing.T, jobs []serdeJob) (results []serdeResult) {
	t.Helper()
	input, err := json.Marshal(jobs)
	failOn(t, err)
	cmd := exec.CommandContext(t.Context(), p.command.Path, append(slices.Clone(p.command.Args[1:]), "http://"+p.node.RegistryAddr())...)
	cmd.Env, cmd.Stdin, cmd.Stderr = p.command.Env, bytes.NewReader(input), t.Output()
	output, err := cmd.Output()
	failOn(t, err)
	if err := json.Unmarshal(output, &results); err != nil || len(results) != len(jobs) {
		t.Fatalf("%s printed %s for %d jobs: %v", p.language, output, len(jobs), err)
	}
	return results
}

// orderJobs returns a job of each format for an order with a customer, whose type is imported, and more fields.
func orderJobs(t *testing.T, language, avroFields, jsonFields, protoFields string, value map[string]any) []serdeJob {
	value["customer"] = map[string]any{"name": "Zoë"}
	return []serdeJob{{
		Format: sr.TypeAvro, Topic: language + "-avro", Value: value, ImportName: "shop.Customer",
		Import: `{"type":"record","name":"Customer","namespace":"shop","fields":[{"name":"name","type":"string"}]}`,
		Schema: `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"customer","type":"shop.Customer"}` + avroFields + `]}`,
	}, {
		Format: sr.TypeJSON, Topic: language + "-json", Value: value, ImportName: "customer.json",
		Import: `{"type":"object","properties":{"name":{"type":"string"}},"required":["name"]}`,
		Schema: `{"title":"Order","type":"object","additionalProperties":false,"properties":{"customer":{"$ref":"customer.json"}` + jsonFields + `}}`,
	}, {
		Format: sr.TypeProtobuf, Topic: language + "-protobuf", Value: value, Descriptors: compileOrder(t, protoFields),
	}}
}

func compileOrder(t *testing.T, fields string) []byte {
	sources := protocompile.SourceAccessorFromMap(map[string]string{
		"shop/customer.proto": `syntax = "proto3"; package shop; message Customer { string name = 1; }`,
		"shop/order.proto": `syntax = "proto3"; package shop; import "shop/customer.proto"; import "google/protobuf/timestamp.proto";
			message Parcel {
				enum State { PACKED = 0; SENT = 1; }
				map<string, State> states = 1;
				oneof due { google.protobuf.Timestamp due_at = 2; int32 due_days = 3; }
				optional string label = 4;
			}
			message Order { Customer customer = 1; repeated Parcel parcels = 2; ` + fields + ` }`,
	})
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: sources})}
	files, err := compiler.Compile(t.Context(), "google/protobuf/timestamp.proto", "shop/customer.proto", "shop/order.proto")
	failOn(t, err)
	var set descriptorpb.FileDescriptorSet
	for _, file := range files {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(file))
	}
	data, err := proto.Marshal(&set)
	failOn(t, err)
	return data
}

// evolve writes two versions of each format and tries an incompatible third. It returns the jobs with their payloads.
func (p serdeProgram) evolve(t *testing.T) (written []serdeJob) {
	first := orderJobs(t, p.language, "", "", "", map[string]any{})
	second := orderJobs(t, p.language, `,{"name":"remark","type":"string","default":""}`, `,"remark":{"type":"string"}`,
		"string remark = 3;", map[string]any{"remark": "fragile"})
	incompatible := orderJobs(t, p.language, `,{"name":"remark","type":"boolean"}`, `,"remark":{"type":"boolean"}`,
		"bool remark = 3;", map[string]any{"remark": true})
	if p.derives {
		for _, format := range []sr.SchemaType{sr.TypeAvro, sr.TypeJSON} {
			first = append(first, serdeJob{Format: format, Topic: fmt.Sprint(p.language, "-derived-", format), Value: map[string]any{"name": "Zoë"}})
		}
	}
	for _, jobs := range [][]serdeJob{first, slices.Concat(second, second)} { // a repetition must add no version
		for i, result := range p.run(t, jobs) {
			if result.Error != "" {
				t.Errorf("write to %s: %s", jobs[i].Topic, result.Error)
				continue
			}
			jobs[i].Payload = result.Payload
			written = append(written, jobs[i])
		}
	}
	for i, result := range p.run(t, incompatible) {
		subject := incompatible[i].Topic + "-value"
		if !strings.Contains(result.Error, "409") || !strings.Contains(result.Error, "remark") {
			t.Errorf("%s: got %+v, want a conflict that names the field", subject, result)
		}
		versions, err := p.node.Registry(t).Schemas(t.Context(), subject)
		if err != nil || len(versions) != 2 || len(versions[1].References) != 1 {
			t.Errorf("%s: got %+v, want two versions with a reference: %v", subject, versions, err)
		}
	}
	return written
}

// TestSerializers gives each of Confluent's libraries its own node of a cluster, and lets each read what all have written.
func TestSerializers(t *testing.T) {
	together(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	programs := []serdeProgram{
		{language: "python", command: exec.Command(python(t, pythonSerializers...), "testdata/serializers.py"), node: c.Nodes[0]},
		{language: "go", command: goClient(t, "serializers"), node: c.Nodes[1], derives: true},
		{language: "javascript", command: javaScriptSerializers(t), node: c.Nodes[2], derives: true},
	}
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
	}
	c.Start(t)
	var written, reads []serdeJob
	for _, p := range programs {
		written = append(written, p.evolve(t)...)
	}
	for _, job := range written {
		reads = append(reads, serdeJob{Format: job.Format, Topic: job.Topic, Descriptors: job.Descriptors, Payload: job.Payload})
	}
	for _, p := range programs {
		for i, result := range p.run(t, reads) {
			if !cmp.Equal(result.Value, written[i].Value) {
				t.Errorf("%s read %+v from %s, want %v", p.language, result, written[i].Topic, written[i].Value)
			}
		}
	}
	// Python and JavaScript send a descriptor, and Go sends text.
	if versions, err := c.Nodes[0].Registry(t).SubjectVersions(t.Context(), "shop/customer.proto"); err != nil || len(versions) != 1 {
		t.Errorf("the shared import has the versions %v, want one: %v", versions, err)
	}
}
