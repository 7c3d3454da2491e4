package container

import (
	"slices"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
)

// otherServiceVariable matches variables of the servers that run beside Kafka, but not those of their clients.
var otherServiceVariable = lazy.Regexp(`^(SCHEMA_REGISTRY_(KAFKASTORE_\w+|KAFKA_BROKERS|HOST_NAME|LISTENERS)|` +
	`(CONNECT|KSQL|KAFKA_REST|CONTROL_CENTER)_BOOTSTRAP_SERVERS)$`)

// CheckService returns an error if the variables describe another kind of server, and nothing describes a Kafka node.
func CheckService(in config.Input) error {
	names := Read(in.Environ).matching(otherServiceVariable())
	if len(names) == 0 || describesBroker(in) {
		return nil
	}
	fix := "Weir does not replace that service, so give it its former image"
	if strings.HasPrefix(names[0], "SCHEMA_REGISTRY_") {
		fix = "Remove this service, and give the broker KAFKA_WEIR_REGISTRY_LISTENER=:8081 " +
			"and this service's name as a network alias"
	}
	return &config.Error{File: names[0], Reason: "this variable belongs to a service that is not a broker, " +
		"but Weir's image runs a separate Kafka cluster here. " + fix + ". For a broker, set KAFKA_NODE_ID=1"}
}

// describesBroker reports whether anything but a directory is meant for a broker, as in a shared env_file.
func describesBroker(in config.Input) bool {
	v := Read(in.Environ)
	if len(in.Text) > 0 || len(in.Overrides) > 0 || v["CLUSTER_ID"] != "" || v["KAFKA_CREATE_TOPICS"] != "" {
		return true
	}
	settings, _, err := config.VariableSettings(in.Environ)
	return err != nil || slices.ContainsFunc(settings, func(s config.Setting) bool {
		_, known := config.Lookup(config.ScopeBroker, s.Key)
		return known && s.Key != "log.dirs" && s.Key != "log.dir" || s.Key == "zookeeper.connect"
	})
}
