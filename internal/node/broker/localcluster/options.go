package localcluster

import (
	"errors"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

// MaxNodes is the size of the largest cluster.
const MaxNodes = 9

// Options configures a Cluster.
type Options struct {
	Nodes    int
	Dir      string // gets a folder for each node
	Version  string
	Registry bool              // serve the schema registry
	SCRAM    bool              // add a listener on which clients log in
	Settings map[string]string // keys of server.properties, none of them reserved
	Topics   []kmsg.CreateTopicsRequestTopic
	Log      func(node int32) io.Writer
	Warn     func(message string) // about a setting
}

// IsReserved reports whether a key names ids, roles, addresses or directories, which the cluster chooses.
func IsReserved(key string) bool {
	switch key {
	case "node.id", "broker.id", "process.roles", "listeners", "advertised.listeners", "controller.listener.names",
		"controller.quorum.voters", "controller.quorum.bootstrap.servers", "log.dir", "log.dirs", "metadata.log.dir":
		return true
	}
	return false
}

func (n *Node) configure(o Options, voters string) error {
	listeners := "CLIENT://" + n.clientAddr + ",INTERNAL://" + n.internalAddr + ",CONTROLLER://" + n.controllerAddr
	settings := map[string]string{
		"node.id":                              strconv.Itoa(int(n.id)),
		"process.roles":                        "broker,controller",
		"log.dirs":                             n.dir,
		"listeners":                            listeners,
		"listener.security.protocol.map":       "CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name":           "INTERNAL",
		"controller.listener.names":            "CONTROLLER",
		"controller.quorum.voters":             voters,
		"group.initial.rebalance.delay.ms":     "0",
		"offsets.topic.num.partitions":         "3",
		"transaction.state.log.num.partitions": "3",
		config.KeySync:                         "false",
	}
	if o.Registry {
		settings[config.KeyRegistryListener] = n.registryAddr
	}
	if o.SCRAM {
		const module = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
		settings["listeners"] += ",SCRAM://" + n.scramAddr
		settings["listener.security.protocol.map"] += ",SCRAM:SASL_PLAINTEXT"
		settings["weir.registry.security.listener.name"] = "CLIENT"
		settings["sasl.enabled.mechanisms"] = "SCRAM-SHA-256,SCRAM-SHA-512"
		settings["listener.name.scram.scram-sha-256.sasl.jaas.config"] = module
		settings["listener.name.scram.scram-sha-512.sasl.jaas.config"] = module
	}
	maps.Copy(settings, o.Settings)
	var overrides []string
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		overrides = append(overrides, key+"="+settings[key])
	}
	static, warnings, err := config.Load("settings", nil, overrides)
	if err != nil {
		return err
	}
	for _, w := range warnings {
		if w.Ignored {
			return errors.New(w.Message)
		}
		if n.id == 1 && w.Key != config.KeySync { // such a cluster is known not to sync
			o.Warn(w.Message)
		}
	}
	n.static = static
	n.config, err = static.Node()
	return err
}
