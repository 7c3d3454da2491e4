package clients

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/prototest"
	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
)

// TestSerializersAgreeOnMessages writes a record of each message of generated files, and lets every client read it.
//
// Go's serializer sends a text with the maps first, but counts in the original order, and its deserializer counts maps.
// No registry can undo that, so only the files that Python registers have every order.
func TestSerializersAgreeOnMessages(t *testing.T) {
	together(t)
	n := testnode.New(t, testnode.Options{})
	interpreter := python(t, pythonSerializers...)
	inPython := serdeProgram{language: "python", command: exec.Command(interpreter, "testdata/serializers.py"), node: n}
	inGo := serdeProgram{language: "go", command: goClient(t, "serializers"), node: n}
	n.EnableRegistry(t)
	n.Start(t)
	for _, seed := range testseed.List(t, 3) {
		topic := newMessageTopic(t, n, "python", seed, prototest.Mixed)
		topic.writeWith(t, inPython, false)
		topic.writeWith(t, inGo, true)
		topic.writeWithTool(t)
		topic.checkReaders(t, inPython, inGo)

		topic = newMessageTopic(t, n, "file", seed, prototest.MapsLast)
		topic.registerFile(t)
		topic.writeWithTool(t)
		topic.writeWith(t, inGo, false)
		topic.writeWith(t, inPython, false)
		topic.checkReaders(t, inPython, inGo)

		topic = newMessageTopic(t, n, "go", seed, prototest.MapsFirst)
		topic.writeWith(t, inGo, false)
		topic.writeWith(t, inPython, false)
		topic.writeWithTool(t)
		topic.checkReaders(t, inPython, inGo)
	}
}

// messageTopic is a topic to which each writer adds a record of each message of a file.
type messageTopic struct {
	name        string
	node        *testnode.Node
	client      *kgo.Client
	file        prototest.File
	descriptors []byte
	written     []serdeJob
}

func newMessageTopic(t *testing.T, n *testnode.Node, prefix string, seed uint64, order prototest.Order) *messageTopic {
	name := fmt.Sprint(prefix, seed)
	_, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, name)
	failOn(t, err)
	file := prototest.Generate(seed, name, order)
	descriptors, err := proto.Marshal(&descriptorpb.FileDescriptorSet{File: listFiles(prototest.Compile(t, file.Text))})
	failOn(t, err)
	client := n.Client(t, kgo.ConsumeTopics(name))
	return &messageTopic{name: name, node: n, client: client, file: file, descriptors: descriptors}
}

// listFiles returns a file after its imports.
func listFiles(file protoreflect.FileDescriptor) (files []*descriptorpb.FileDescriptorProto) {
	for i := range file.Imports().Len() {
		files = append(files, listFiles(file.Imports().Get(i).FileDescriptor)...)
	}
	return append(files, protodesc.ToFileDescriptorProto(file))
}

func (m *messageTopic) registerFile(t *testing.T) {
	const path = prototest.ImportPath
	registry := m.node.Registry(t)
	schema := sr.Schema{Type: sr.TypeProtobuf, Schema: prototest.ImportText}
	imported, err := registry.CreateSchema(t.Context(), path, schema)
	failOn(t, err)
	schema.Schema = m.file.Text
	schema.References = []sr.SchemaReference{{Name: path, Subject: path, Version: imported.Version}}
	_, err = registry.CreateSchema(t.Context(), m.name+"-value", schema)
	failOn(t, err)
}

func (m *messageTopic) addJobs(writer string, useLatest bool) (jobs []serdeJob) {
	for _, message := range m.file.Messages {
		jobs = append(jobs, serdeJob{
			Format: sr.TypeProtobuf, Topic: m.name, Descriptors: m.descriptors, UseLatest: useLatest,
			Message: message.Name, Value: map[string]any{message.Field: writer},
		})
	}
	m.written = append(m.written, jobs...)
	return jobs
}

func (m *messageTopic) writeWith(t *testing.T, p serdeProgram, useLatest bool) {
	for _, result := range p.run(t, m.addJobs(p.language, useLatest)) {
		if result.Error != "" {
			t.Fatalf("%s: %s\n%s", p.language, result.Error, m.file.Text)
		}
		failOn(t, m.client.ProduceSync(t.Context(), &kgo.Record{Topic: m.name, Value: result.Payload}).FirstErr())
	}
}

func (m *messageTopic) runTool(t *testing.T, args ...string) string {
	out := testnode.Weir(t, "", append(args, "--bootstrap-server", m.node.Addr)...)
	if out.Code != 0 {
		t.Fatalf("%q: %+v", args, out)
	}
	return out.Stdout
}

func (m *messageTopic) writeWithTool(t *testing.T) {
	m.addJobs("weir", false)
	for _, message := range m.file.Messages {
		value := fmt.Sprintf(`{%q:"weir"}`, message.Field)
		m.runTool(t, "produce", m.name, "--encode", "--value-message", message.Name, value)
	}
}

func (m *messageTopic) checkReaders(t *testing.T, programs ...serdeProgram) {
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	for fetched := 0; fetched < len(m.written); {
		fetches := m.client.PollFetches(ctx)
		failOn(t, fetches.Err())
		for _, record := range fetches.Records() {
			m.written[fetched].Payload = record.Value
			fetched++
		}
	}
	for _, p := range programs {
		for i, result := range p.run(t, m.written) {
			if job := m.written[i]; !cmp.Equal(result.Value, job.Value) {
				t.Errorf("%s read %+v, want %s %v", p.language, result, job.Message, job.Value)
			}
		}
	}
	lines := strings.Split(strings.TrimSpace(m.runTool(t, "consume", m.name, "--output", "json")), "\n")
	if len(lines) != len(m.written) {
		t.Fatalf("weir consume printed %d records, want %d", len(lines), len(m.written))
	}
	for i, job := range m.written {
		for field, writer := range job.Value {
			if !strings.Contains(lines[i], fmt.Sprintf("%q:%q", field, writer)) {
				t.Errorf("weir consume printed %s, want %s %v", lines[i], job.Message, job.Value)
			}
		}
	}
}
