package legacy

// oldFlag is a flag of Kafka 1.0.2 that today's tool lacks. With none of the last three fields set, it asks for what the tool
// does anyway.
type oldFlag struct {
	name     string
	arg      string // "" for a switch
	renamed  string // today's name
	noEffect string // why it is ignored
	refusal  string // what to do instead
}

func oldFlags() map[string][]oldFlag {
	const (
		arg         = "value"
		oldProducer = "it belonged to the old producer"
		oldConsumer = "it belonged to the ZooKeeper-based consumer"
	)
	zookeeper := oldFlag{name: "zookeeper", arg: arg}
	brokerList := oldFlag{name: "broker-list", arg: arg, renamed: "bootstrap-server"}
	newConsumer, force := oldFlag{name: "new-consumer"}, oldFlag{name: "force"}
	return map[string][]oldFlag{
		"topics":                     {zookeeper, force, {name: "disable-rack-aware", noEffect: "the controller places the replicas"}},
		"configs":                    {zookeeper, force},
		"reassign-partitions":        {zookeeper},
		"leader-election":            {zookeeper},
		"preferred-replica-election": {zookeeper},
		"consumer-groups":            {zookeeper, newConsumer},
		"acls": {
			{name: "authorizer-properties", arg: arg},
			{name: "authorizer", arg: arg, noEffect: "the brokers' authorizer stores the ACLs"},
		},
		"console-consumer": {
			zookeeper, newConsumer,
			{name: "whitelist", arg: arg, renamed: "include"},
			{name: "blacklist", arg: arg, refusal: "name the topics to read with --include"},
			{name: "delete-consumer-offsets", refusal: "run kafka-consumer-groups --delete --group GROUP first"},
			{name: "csv-reporter-enabled", noEffect: oldConsumer},
			{name: "metrics-dir", arg: arg, noEffect: oldConsumer},
		},
		"console-producer": {
			brokerList,
			{name: "old-producer", noEffect: "there is only one producer"},
			{name: "queue-size", arg: arg, noEffect: oldProducer},
			{name: "queue-enqueuetimeout-ms", arg: arg, noEffect: oldProducer},
			{name: "key-serializer", arg: arg, noEffect: oldProducer},
			{name: "value-serializer", arg: arg, noEffect: oldProducer},
		},
		"consumer-perf-test": {
			zookeeper, brokerList, newConsumer,
			{name: "threads", arg: arg, noEffect: oldConsumer},
			{name: "num-fetch-threads", arg: arg, noEffect: oldConsumer},
		},
		"get-offsets": {
			brokerList,
			{name: "offsets", arg: arg, noEffect: "one offset is printed for each partition"},
			{name: "max-wait-ms", arg: arg, noEffect: "set default.api.timeout.ms in --command-config"},
		},
		"replica-verification": {{name: "topic-white-list", arg: arg, renamed: "topics-include"}},
	}
}
