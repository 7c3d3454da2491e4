package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// serializersPython returns the interpreter that TestDownload of test/kafka/clients installs.
func serializersPython(t *testing.T) string {
	t.Helper()
	cache, _ := os.UserCacheDir() // without one, the file is not found
	python := filepath.Join(cmp.Or(os.Getenv("SUITES_HOME"), cache), "weir-tests",
		"confluent-kafka[avro,json,protobuf]-2.17.0+grpcio-tools-1.85.1", "bin", "python")
	if _, err := os.Stat(python); err != nil {
		t.Fatalf("confluent-kafka's serializers are not installed: run make interop-deps (%v)", err)
	}
	return python
}

func (f *fixture) output(program string, args ...string) string {
	f.t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(f.t.Context(), program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		f.t.Fatalf("%s %q: %v\n%s", program, args, err, &stderr)
	}
	return string(out)
}

func registryNodes(t *testing.T, count int) []testnode.Member {
	members := make([]testnode.Member, count)
	for i := range members {
		members[i].Props = map[string]string{"weir.registry.listener": fmt.Sprint("127.0.0.1:", testnode.FreePort(t))}
	}
	return members
}

// Commands and viewers find the registry, and log in there with their Kafka credentials.
func TestSchemasHaveTheViewersRights(t *testing.T) {
	f := start(t, testnode.ClusterOptions{
		Members:  registryNodes(t, 1),
		Security: &testnode.Security{Protocol: "SASL_SSL", Mechanisms: []string{"SCRAM-SHA-512"}, Users: []string{"alice"}},
	})
	weir := func(line string) string {
		settings := f.cluster.Secured.ClientProperties(testnode.AdminUser)
		return f.output(testnode.Binary(t), append(strings.Fields(line), "-b", bootstrap(f.cluster), "--command-config", settings)...)
	}
	file := filepath.Join(t.TempDir(), "order.avsc")
	for _, more := range []string{"", fmt.Sprintf(`,{"name":"note","type":"string","default":"none","doc":%q}`, markup)} {
		f.check(os.WriteFile(file, []byte(`{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}`+more+`]}`), 0o600))
		weir("schema register orders-value " + file)
	}
	weir("topic create orders")
	weir(`produce orders --encode {"item":"tea"}`)
	const order = `{"item":"tea","note":"none"}`
	if got := weir("consume orders"); got != order+"\n" {
		t.Errorf("consumed %q", got)
	}
	f.open("/schemas")
	f.signIn(testnode.AdminUser)
	f.click("orders-value")
	f.waitText("Changes from version 1 to 2", `"name": "note"`, "BACKWARD")
	f.screenshot("schema-versions")
	f.open("/records?topic=orders")
	f.waitText(order)
	f.click("Sign out")
	f.signIn("alice")
	f.open("/schemas")
	f.waitText("No subjects")
}

// Each topic gets three orders with the schema id before the payload, and three with it in a header.
func TestRecordsOfConfluentSerializers(t *testing.T) {
	chromium(t)
	python := serializersPython(t)
	f := start(t, testnode.ClusterOptions{Members: registryNodes(t, 3)})
	formats := []string{"avro", "protobuf", "json-schema"}
	for _, topic := range formats {
		f.createTopic(topic, 1)
		f.waitShape(topic, 1, 3)
	}
	f.output(python, "testdata/schemas/produce.py", bootstrap(f.cluster), "http://"+f.cluster.Node(1).RegistryAddr(), t.TempDir())

	const filter = `status = "FAILED" and amount > 100 and customer.name = 张伟`
	const order = `{"id":9007199254740995,"status":"FAILED","amount":100.25,"customer":{"name":"张伟"},"at":"2026-01-31T14:00:00`
	expectOrders := func(lines string, format string, offsets ...int64) {
		t.Helper()
		var got []int64
		for line := range strings.Lines(lines) {
			var r struct {
				Offset      int64
				Value       json.RawMessage
				ValueFormat string
			}
			if f.check(json.Unmarshal([]byte(line), &r)); !strings.HasPrefix(string(r.Value), order) || r.ValueFormat != format {
				t.Errorf("%s: %s", format, line)
			}
			got = append(got, r.Offset)
		}
		if !slices.Equal(got, offsets) {
			t.Errorf("%s: offsets %v, want %v", format, got, offsets)
		}
	}
	consume := func(topic string, flags ...string) string {
		return f.output(testnode.Binary(t), append([]string{"consume", topic, "-b", bootstrap(f.cluster), "-o", "json", "--filter", filter}, flags...)...)
	}
	for _, topic := range formats {
		f.open("/records?topic=" + topic)
		f.waitText(order, `"status":"PAID","amount":250.25,"customer":{"name":"José Müller"}`, "6 records")
		f.waitNoText("Not decoded")
		f.clickOn(".record-more > summary")
		f.waitText(`"id": 9007199254740995`, "__value_schema_id", topic+", schema ")
		f.screenshot("records-" + topic)

		f.open("/records/search?topic=" + topic + "&q=" + url.QueryEscape("José Müller"))
		f.waitText("2 matches in 6 records")
		f.fill("q", "")
		f.fill("filter", filter)
		f.fill("start", "newest")
		f.clickOn(".toolbar button")
		f.waitText("2 matches in 6 offsets", order, "Export 2 records")
		f.screenshot("records-filter-" + topic)
		expectOrders(eval[string](f.browser, `fetch(document.querySelector('a[href*="jsonl"]').href).then(r => r.text())`), topic, 5, 2)
		expectOrders(consume(topic), topic, 2, 5)
		command := eval[string](f.browser, `document.querySelector("#outcome .command code").textContent`)
		expectOrders(f.output("bash", "-c", testnode.Binary(t)+strings.TrimPrefix(command, "weir")), topic, 2, 5)

		f.open("/records/record?topic=" + topic + "&partition=0&offset=5")
		f.click("Produce again")
		f.click("Preview")
		f.pasteCommand()
		f.confirm("")
		f.waitText("at offset 7.")
		f.click("Show the record")
		f.waitText(`"name": "张伟"`)
	}
	expectOrders(consume("protobuf", "--value-schema", "testdata/schemas/order.proto,testdata/schemas/customer.proto"), "protobuf", 2, 5, 6, 7)

	f.writeRecords(&kgo.Record{Topic: "avro", Value: fmt.Appendf(nil, "\x00\x00\x00\x01\x00%s", markup)})
	f.open("/records?topic=avro")
	f.waitText("Not decoded", "schema 256: the schema registry does not have it", "00 00 00 01 00 22")
	f.screenshot("records-undecodable")
}
