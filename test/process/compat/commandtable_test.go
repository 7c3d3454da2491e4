package compat

import "strings"

// A commandLine begins with the tool's name. NODE, CONTROLLER and LOGIN stand for the flags that connect, ADDRESS for the broker's.
// A path that begins with data- is a pattern, and stands for its last match in the fixture.
type commandLine struct {
	line     string
	stdin    string
	compared comparison
	waits    bool // it only reads, and runs again until the broker has applied the change before it
	onlyWeir bool // it has no kafka-* name
}

type comparison int

const (
	wholeOutput    comparison = iota
	withoutNumbers            // for times, rates and sizes
	firstLine                 // for lists of what a broker supports, which may grow
	exitCodeOnly              // for advice in prose
)

var inputFiles = map[string]string{
	"client.properties":        "client.id=compat\n",
	"other-cluster.properties": "bootstrap.servers=127.0.0.1:1\n",
	"node.properties": "process.roles=broker\nnode.id=2\nlog.dirs=formatted\nlisteners=PLAINTEXT://127.0.0.1:1\n" +
		"controller.quorum.voters=1@127.0.0.1:2\ncontroller.listener.names=CONTROLLER\n",
	"offsets.csv":  "topic,partition,offset\nqueue,0,2\n",
	"bad.csv":      "queue,zero,2\n",
	"topics.json":  `{"version":1,"topics":[{"topic":"events"}]}`,
	"move.json":    `{"version":1,"partitions":[{"topic":"queue","partition":0,"replicas":[1]}]}`,
	"delete.json":  `{"version":1,"partitions":[{"topic":"new.topic","partition":0,"offset":1}]}`,
	"other.csv":    "other,queue,0,2\n",
	"lost.json":    `{"version":1,"partitions":[{"topic":"none","partition":0,"replicas":[1]}]}`,
	"unknown.json": `{"version":1,"partitions":[{"topic":"queue","partition":0,"offset":0},{"topic":"none","partition":0,"offset":1}]}`,
}

// commandLines run in this order.
var commandLines = []commandLine{
	// Reading.
	{line: "acls NODE --list"},
	{line: "acls NODE --list --principal User:alice --output json"},
	{line: "broker-api-versions NODE", compared: firstLine},
	{line: "client-metrics NODE --list"},
	{line: "cluster cluster-id NODE"},
	{line: "cluster cluster-id CONTROLLER --output yaml"},
	{line: "cluster list-endpoints NODE --output json", compared: withoutNumbers},
	{line: "cluster cluster-id NODE --config client.properties"},
	{line: "configs NODE --describe --topic compacted"},
	{line: "configs NODE --describe --entity-type topics --entity-name retained --output json"},
	{line: "configs NODE --describe --broker-defaults"},
	{line: "configs NODE --describe --entity-type users"},
	{line: "configs NODE --describe --entity-type groups --entity-name share"},
	{line: "console-consumer NODE --topic queue --partition 0 --offset 2 --max-messages 2 --formatter-property print.offset=true"},
	{line: "console-consumer NODE --topic queue --from-beginning --max-messages 5 --property print.key=true --property print.headers=true"},
	{line: "console-consumer NODE --include transact.* --from-beginning --max-messages 1 --isolation-level read_committed"},
	{line: "console-consumer LOGIN --topic events --partition 0 --offset earliest --max-messages 1" +
		" --formatter-property print.value=false --formatter-property print.key=true"},
	{line: "consumer-groups NODE --list --state Stable --type"},
	{line: "consumer-groups NODE --describe --group classic --group consumer --group empty"},
	{line: "consumer-groups NODE --describe --group consumer --members --verbose"},
	{line: "consumer-groups NODE --describe --group empty --state --output table"},
	{line: "consumer-groups NODE --describe --group consumer --output json"},
	{line: "consumer-groups NODE --reset-offsets --group fresh --topic events --to-latest"},
	{line: "consumer-groups NODE --reset-offsets --group fresh --topic events:0 --to-offset 3 --export --dry-run"},
	{line: "consumer-groups --validate-regex a.*"},
	{line: "delegation-tokens LOGIN --describe --output table", compared: withoutNumbers},
	{line: "dump-log --files data-*/transactions-0/00000000000000000000.log --print-data-log"},
	{line: "dump-log --files data-*/events-0/00000000000000000002.index,data-*/events-0/00000000000000000002.timeindex --verify-index-only"},
	{line: "dump-log --files data-*/__consumer_offsets-0/00000000000000000000.log --offsets-decoder"},
	{line: "dump-log --files data-*/events-0/00000000000000000011.snapshot"},
	{line: "features NODE describe --output table", compared: firstLine},
	{line: "features version-mapping --release-version 4.0"},
	{line: "features feature-dependencies --feature eligible.leader.replicas.version=1"},
	{line: "get-offsets NODE --exclude-internal-topics"},
	{line: "get-offsets NODE --topic-partitions events:0,trimmed.* --time earliest --output json"},
	{line: "get-offsets NODE --topic queue --command-config other-cluster.properties"},
	{line: "groups NODE --list --share"},
	{line: "log-dirs NODE --describe --topic-list queue --broker-list 1", compared: withoutNumbers},
	{line: "metadata-quorum NODE describe --status --output table", compared: withoutNumbers},
	{line: "metadata-shell --snapshot data-1/__cluster_metadata-0/*.checkpoint ls image/topics/byName"},
	{line: "plan --data 10TB --broker-capacity 2TB --replication-factor 2", onlyWeir: true},
	{line: "plan --rate 50MB/s --retention 7d --broker-capacity 4TB --output json", onlyWeir: true},
	{line: "doctor partition queue-0 NODE", compared: exitCodeOnly, onlyWeir: true},
	{line: "rebalance NODE", compared: exitCodeOnly, onlyWeir: true},
	{line: "reassign-partitions NODE --list"},
	{line: "reassign-partitions NODE --generate --topics-to-move-json-file topics.json --broker-list 1 --output json"},
	{line: "share-groups NODE --list --state"},
	{line: "share-groups NODE --describe --group share"},
	{line: "share-groups NODE --describe --group share --members --output json"},
	{line: "storage version-mapping -r 3.9"},
	{line: "streams-groups NODE --list"},
	{line: "streams-groups NODE --describe --group streams --verbose"},
	{line: "streams-groups NODE --describe --group streams --members"},
	{line: "streams-application-reset NODE --application-id app --input-topics queue --dry-run"},
	{line: "topics NODE --list"},
	{line: "topics NODE --describe --exclude-internal"},
	{line: "topics NODE --describe --topic events --output json"},
	{line: "topics NODE --describe --topics-with-overrides --topic retained,compacted"},
	{line: "topics NODE --describe --under-replicated-partitions"},
	{line: "topics NODE --describe --topic none --if-exists"},
	{line: "topics NODE --list orders"},
	{line: "topics NODE --list \u2013exclude-internal"},
	{line: "transactions NODE list"},
	{line: "transactions NODE describe --transactional-id committed", compared: withoutNumbers},
	{line: "transactions NODE describe-producers --topic idempotent --partition 0 --output json"},

	// Changes, each followed by a line that shows its effect.
	{line: "topics NODE --create --topic new.topic --partitions 1 --config retention.ms=86400000 stray"},
	{line: "get-offsets NODE --topic new.topic", waits: true},
	{line: "topics NODE --create --topic new.topic --if-not-exists"},
	{line: "topics NODE --alter --topic new.topic --partitions 2"},
	{line: "get-offsets NODE --topic new.topic --time latest", waits: true},
	{line: "configs NODE --alter --topic new.topic --add-config cleanup.policy=[delete],max.message.bytes=200 --delete-config retention.ms"},
	{line: "configs NODE --describe --topic new.topic", waits: true},
	{line: "console-producer NODE --topic new.topic --partition 0 --reader-property parse.key=true --reader-property key.separator=:", stdin: "k:v\nl:w\n"},
	{line: "console-producer NODE --topic new.topic --partition 0 --sync --producer-property acks=all --timeout 0", stdin: "third\n"},
	{line: "console-consumer NODE --topic new.topic --group reader --from-beginning --max-messages 3 --formatter-property print.key=true"},
	{line: "consumer-groups NODE --reset-offsets --group moved --from-file offsets.csv --execute"},
	{line: "consumer-groups NODE --reset-offsets --group moved --topic queue --shift-by 1 --execute --output json"},
	{line: "consumer-groups NODE --describe --group moved"},
	{line: "consumer-groups NODE --delete-offsets --group moved --topic queue"},
	{line: "consumer-groups NODE --delete --group moved"},
	{line: "delete-records NODE --offset-json-file delete.json"},
	{line: "get-offsets NODE --topic new.topic --time earliest", waits: true},
	{line: "configs NODE --alter --user carol --add-config consumer_byte_rate=1024"},
	{line: "configs NODE --describe --user carol", waits: true},
	{line: "acls NODE --add --allow-principal User:carol --producer --topic new.topic"},
	{line: "acls NODE --list --topic new.topic", waits: true},
	{line: "acls NODE --remove --force --topic new.topic"},
	{line: "acls NODE --list --principal User:carol", waits: true},
	{line: "client-metrics NODE --alter --name all --interval 60000"},
	{line: "client-metrics NODE --list --output json", waits: true},
	{line: "features NODE upgrade --feature share.version=1 --dry-run"},
	{line: "leader-election NODE --election-type preferred --topic queue --partition 0 --admin.config client.properties"},
	{line: "preferred-replica-election NODE"},
	{line: "reassign-partitions NODE --execute --reassignment-json-file move.json"},
	{line: "reassign-partitions NODE --verify --reassignment-json-file move.json"},
	{line: "share-groups NODE --reset-offsets --group jobs --topic queue --to-earliest --execute"},
	{line: "console-share-consumer NODE --topic queue --group jobs --max-messages 1 --formatter-property print.offset=true"},
	{line: "storage format --config node.properties --cluster-id 4L6g3nShT-eMCtK--X86sw --release-version 4.0"},
	{line: "storage format -c node.properties -t 4L6g3nShT-eMCtK--X86sw --ignore-formatted"},
	{line: "verifiable-producer NODE --topic idempotent --max-messages 2", compared: withoutNumbers},
	{line: "producer-perf-test --topic idempotent --num-records 2 --record-size 10 --throughput -1" +
		" --reporting-interval 600000 NODE --producer-props acks=all", compared: withoutNumbers},
	{line: "consumer-perf-test NODE --topic queue --messages 5 --timeout 60000", compared: withoutNumbers},
	{line: "e2e-latency ADDRESS idempotent 2 all 10", compared: withoutNumbers},

	// Failures that exited with 0.
	{line: "configs NODE --describe --topic none"},
	{line: "client-metrics NODE --describe --name none"},
	{line: "console-producer NODE --topic new.topic", stdin: strings.Repeat("x", 200) + "\n"},
	{line: "console-consumer NODE --topic queue --partition 0 --offset 99 --command-property auto.offset.reset=none"},
	{line: "consumer-groups NODE --describe --group none"},
	{line: "consumer-groups NODE --delete --group none"},
	{line: "consumer-groups NODE --delete --group classic --output json"},
	{line: "consumer-groups NODE --delete-offsets --group consumer --topic events:0"},
	{line: "consumer-groups NODE --delete-offsets --group empty --topic none"},
	{line: "consumer-groups NODE --reset-offsets --group classic --topic events --to-earliest --execute"},
	{line: "consumer-groups NODE --reset-offsets --group fresh --topic none --to-earliest --execute"},
	{line: "consumer-groups NODE --reset-offsets --group fresh --from-file bad.csv --execute"},
	{line: "consumer-groups NODE --reset-offsets --group fresh --from-file other.csv --execute"},
	{line: "consumer-groups --validate-regex ("},
	{line: "reassign-partitions NODE --verify --reassignment-json-file lost.json --preserve-throttles"},
	{line: "consumer-perf-test NODE --topic emptied --num-records 1 --timeout 1 --hide-header", compared: withoutNumbers},
	{line: "delete-records NODE --offset-json-file unknown.json"},
	{line: "delete-records NODE --offset-json-file unknown.json --output json"},
	{line: "dump-log --files client.properties"},
	{line: "metadata-shell --snapshot data-1/__cluster_metadata-0/*.checkpoint ls none"},
	{line: "producer-perf-test NODE --topic idempotent --num-records 1 --record-size 2000000 --throughput -1", compared: withoutNumbers},
	{line: "share-groups NODE --describe --group none --state"},
	{line: "share-groups NODE --delete --group share"},
	{line: "share-groups NODE --delete-offsets --group share --topic queue"},
	{line: "streams-groups NODE --delete --group streams"},
	{line: "streams-groups NODE --reset-offsets --group streams --all-input-topics --to-earliest --execute"},

	// Changes that went ahead without a pasted flag.
	{line: "consumer-groups NODE --delete --group reader \u2013dry-run"},
	{line: "topics NODE --create --topic pasted \u2013replication-factor 3"},

	// The last change.
	{line: "topics NODE --delete --topic new.topic"},
	{line: "topics NODE --list --topic new.*", waits: true},
}

// A difference is how a line now behaves under the name weir. CHANGELOG.md describes each kind.
type difference struct {
	code      int
	omits     string // a pattern of the lines that are no longer on standard output
	reordered bool   // the same words in another order
	bothNames bool
}

var (
	noDeprecation = difference{omits: "deprecated"}
	sortedByName  = difference{reordered: true, bothNames: true} // the release imitated the order of Java's hash tables
	failure       = difference{code: 1}
	errorOnStderr = difference{code: 1, omits: `^Error: |^\* Group |doesn't exist|is invalid|^WARNING: Exiting`}
	refusedChange = difference{code: 1, omits: ".", bothNames: true}
)

// format3Differences replace intendedDifferences, which that release already has.
var format3Differences = map[string]difference{
	"acls NODE --list --topic new.topic": {reordered: true, bothNames: true}, // the order of new ACLs varies from run to run
}

var intendedDifferences = map[string]difference{
	"configs NODE --describe --entity-type users":                               sortedByName,
	"log-dirs NODE --describe --topic-list queue --broker-list 1":               sortedByName,
	"topics NODE --describe --exclude-internal":                                 sortedByName,
	"topics NODE --describe --topic events --output json":                       sortedByName,
	"topics NODE --describe --topics-with-overrides --topic retained,compacted": sortedByName,
	"acls NODE --list --topic new.topic":                                        sortedByName,

	"cluster cluster-id NODE --config client.properties":                                                                                                noDeprecation,
	"console-consumer NODE --topic queue --from-beginning --max-messages 5 --property print.key=true --property print.headers=true":                     noDeprecation,
	"console-producer NODE --topic new.topic --partition 0 --sync --producer-property acks=all --timeout 0":                                             noDeprecation,
	"leader-election NODE --election-type preferred --topic queue --partition 0 --admin.config client.properties":                                       noDeprecation,
	"producer-perf-test --topic idempotent --num-records 2 --record-size 10 --throughput -1 --reporting-interval 600000 NODE --producer-props acks=all": noDeprecation,
	"consumer-perf-test NODE --topic queue --messages 5 --timeout 60000":                                                                                noDeprecation,
	"e2e-latency ADDRESS idempotent 2 all 10":                                                                                                           noDeprecation,

	"storage format --config node.properties --cluster-id 4L6g3nShT-eMCtK--X86sw --release-version 4.0": {omits: "^Bootstrap metadata: "},

	"console-producer NODE --topic new.topic": failure,
	"console-consumer NODE --topic queue --partition 0 --offset 99 --command-property auto.offset.reset=none": failure,
	"consumer-groups NODE --delete --group classic --output json":                                             failure,
	"delete-records NODE --offset-json-file unknown.json":                                                     failure,
	"delete-records NODE --offset-json-file unknown.json --output json":                                       failure,
	"consumer-groups NODE --reset-offsets --group fresh --from-file other.csv --execute":                      failure,
	"reassign-partitions NODE --verify --reassignment-json-file lost.json --preserve-throttles":               failure,
	"dump-log --files client.properties":                                                                      failure,
	"metadata-shell --snapshot data-1/__cluster_metadata-0/*.checkpoint ls none":                              failure,
	"producer-perf-test NODE --topic idempotent --num-records 1 --record-size 2000000 --throughput -1":        failure,

	"configs NODE --describe --topic none":                                                           errorOnStderr,
	"client-metrics NODE --describe --name none":                                                     errorOnStderr,
	"consumer-groups NODE --describe --group none":                                                   errorOnStderr,
	"consumer-groups NODE --delete --group none":                                                     errorOnStderr,
	"consumer-groups NODE --delete-offsets --group consumer --topic events:0":                        errorOnStderr,
	"consumer-groups NODE --reset-offsets --group classic --topic events --to-earliest --execute":    errorOnStderr,
	"consumer-groups NODE --reset-offsets --group fresh --topic none --to-earliest --execute":        errorOnStderr,
	"consumer-groups NODE --reset-offsets --group fresh --from-file bad.csv --execute":               errorOnStderr,
	"consumer-groups --validate-regex (":                                                             errorOnStderr,
	"consumer-perf-test NODE --topic emptied --num-records 1 --timeout 1 --hide-header":              errorOnStderr,
	"share-groups NODE --describe --group none --state":                                              errorOnStderr,
	"share-groups NODE --delete --group share":                                                       errorOnStderr,
	"share-groups NODE --delete-offsets --group share --topic queue":                                 errorOnStderr,
	"streams-groups NODE --delete --group streams":                                                   errorOnStderr,
	"streams-groups NODE --reset-offsets --group streams --all-input-topics --to-earliest --execute": errorOnStderr,

	"consumer-groups NODE --delete-offsets --group empty --topic none": {code: 1, omits: "^Request succeeded"},

	"consumer-groups NODE --delete --group reader \u2013dry-run":     refusedChange,
	"topics NODE --create --topic pasted \u2013replication-factor 3": refusedChange,
}
