package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// jsonCommands run in this order. NODE stands for the bootstrap flag, PARTITIONS for a file that names a partition.
var jsonCommands = []string{
	"broker-api-versions NODE --output json",
	"cluster cluster-id NODE --output json",
	"cluster list-endpoints NODE --output json",
	"configs NODE --describe --topic compacted --output json",
	"consumer-groups NODE --list --output json",
	"consumer-groups NODE --describe --all-groups --output json",
	"consumer-groups NODE --describe --all-groups --members --output json",
	"consumer-groups NODE --describe --all-groups --state --output json",
	"doctor NODE --quick --output json",
	"doctor partition events-0 NODE --output json",
	"features NODE describe --output json",
	"get-offsets NODE --output json",
	"groups NODE --list --output json",
	"log-dirs NODE --describe",
	"log-dirs NODE --describe --output json",
	"metadata-quorum NODE describe --status --output json",
	"metadata-quorum NODE describe --replication --output json",
	"plan --data 10TB --broker-capacity 2TB --disk-size 1TB --output json",
	"reassign-partitions NODE --verify --reassignment-json-file PARTITIONS --output json",
	"safe-to-stop 1 NODE --output json",
	"topics NODE --list --output json",
	"topics NODE --describe --output json",
	"transactions NODE list --output json",
	"transactions NODE describe --transactional-id open --output json",
	"transactions NODE describe-producers --topic transactions --partition 0 --output json",
	"client-metrics NODE --list --output json",
	"client-metrics NODE --describe --output json",
	"verifiable-producer NODE --topic events --max-messages 1",
	"verifiable-consumer NODE --topic events --group-id tool --max-messages 1 --verbose",
	"consumer-groups NODE --reset-offsets --group tool --topic events --to-earliest --execute --output json",
	"consumer-groups NODE --delete-offsets --group tool --topic events:1 --output json",
	"consumer-groups NODE --delete --group tool --output json",
	"delete-records NODE --offset-json-file PARTITIONS --output json",
}

// extendedJSONCommands run first, on data of format version 2. LOGIN stands for the flags of a user with a delegation token,
// PROPERTIES for the node's file.
var extendedJSONCommands = []string{
	"acls NODE --list --output json",
	"adopt PROPERTIES --override remote.log.storage.system.enable=true --output json",
	"configs NODE --describe --entity-type users --output json",
	"configs NODE --describe --entity-type groups --entity-name share --output json",
	"delegation-tokens LOGIN --describe --output json",
	"share-groups NODE --list --state --output json",
	"share-groups NODE --describe --group share --output json",
	"share-groups NODE --describe --group share --members --verbose --output json",
	"share-groups NODE --describe --group share --state --verbose --output json",
	"streams-groups NODE --list --state --output json",
	"streams-groups NODE --describe --group streams --verbose --output json",
	"streams-groups NODE --describe --group streams --members --verbose --output json",
	"streams-groups NODE --describe --group streams --state --verbose --output json",
}

// format3JSONCommands run last. Those that need a bucket, a link, an export or a profile run with that fixture.
var format3JSONCommands = []string{
	"cluster api-versions NODE --output json",
	"cluster brokers NODE --output json",
	"cluster config message.max.bytes NODE --output json",
	"cluster health NODE --output json",
	"cluster info NODE --output json",
	"cluster set message.max.bytes=3000000 NODE --yes --output json",
	"cluster unset message.max.bytes NODE --yes --output json",
	"group list NODE --output json",
	"group describe classic consumer share streams NODE --output json",
	"topic list NODE --output json",
	"topic describe events NODE --output json",
	"topic config compacted NODE --output json",
	"topic create short NODE --output json",
	"produce short tea --key alice --header source=shop NODE --output json",
	"consume short --group short NODE --output json",
	"group seek short start --topic short NODE --yes --output json",
	"group delete short NODE --yes --output json",
	"topic set short retention.ms=7d NODE --yes --output json",
	"topic unset short retention.ms NODE --yes --output json",
	"topic trim events --offset 3 --partitions 0 NODE --yes --output json",
	"topic empty short NODE --yes --output json",
	"topic add-partitions short 1 NODE --yes --output json",
	"topic delete short NODE --yes --output json",
}

// jsonFields lists the paths and types of the fields that the tools print and that every log line has.
func (s *session) jsonFields(binary string) (f facts) {
	file := filepath.Join(s.t.TempDir(), "partitions.json")
	check(s.t, os.WriteFile(file, []byte(`{"version":1,"partitions":[{"topic":"events","partition":0,"offset":2,"replicas":[1]}]}`), 0o644))
	bootstrap := "--bootstrap-server=" + s.node.Addr
	run(s.t, binary, "client-metrics", bootstrap, "--alter", "--name", "all", "--interval", "60000")
	// A risky setting gives doctor something to report.
	s.createTopic("risky", 1, map[string]*string{
		"unclean.leader.election.enable":        new("true"),
		"leader.replication.throttled.replicas": new("*"),
	})
	placeholders := map[string][]string{"NODE": {bootstrap}, "PARTITIONS": {file}, "PROPERTIES": {s.node.Properties()}}
	commands := jsonCommands
	if s.cluster.extended() {
		commands, placeholders["LOGIN"] = slices.Concat(extendedJSONCommands, commands), s.loginFlags(users[0])
	}
	if s.cluster.hasFormat3() {
		commands = slices.Concat(commands, format3JSONCommands)
	}
	for _, command := range commands {
		f.addJSON(s.t, command, run(s.t, binary, expand(command, placeholders)...))
	}
	_, log, _ := strings.Cut(s.node.LogText(s.t), "\n") // the first line is testnode's
	var entry map[string]any
	check(s.t, json.NewDecoder(strings.NewReader(log)).Decode(&entry))
	for _, key := range []string{"time", "level", "msg"} {
		f.addFields("server --log-format json: ."+key, entry[key])
	}
	return f
}

// expand splits a command into arguments, and replaces the placeholders among them.
func expand(command string, placeholders map[string][]string) (args []string) {
	for _, word := range strings.Fields(command) {
		if values, ok := placeholders[word]; ok {
			args = append(args, values...)
		} else {
			args = append(args, word)
		}
	}
	return args
}

// addJSON adds the fields of a command's output.
func (f *facts) addJSON(t *testing.T, command, out string) {
	before := len(*f)
	if !strings.Contains(command, "--output json") { // Apache Kafka's formats may begin with text
		out = out[max(strings.Index(out, "{"), 0):]
	}
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); {
		var value any
		if err := decoder.Decode(&value); err != nil {
			t.Errorf("%s: %v in %q", command, err, out)
			break
		}
		f.addFields(command+": ", value)
	}
	if len(*f) == before {
		t.Errorf("%s printed no field: %q", command, out)
	}
}

func (f *facts) addFields(path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, field := range v {
			f.addf("%s.%s", path, key)
			f.addFields(path+"."+key, field)
		}
	case []any:
		for _, element := range v {
			f.addFields(path+"[]", element)
		}
	case nil: // says nothing about the type
	default:
		f.addf("%s %T", path, v)
	}
}
