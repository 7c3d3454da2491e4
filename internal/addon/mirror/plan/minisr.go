package plan

import (
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
)

// KeyMinISR is copied only when a mirror is created, so that an operator can lower it in an outage.
const KeyMinISR = "min.insync.replicas"

// MinISR returns the override that keeps a new mirror as durable as its source, unless this cluster's value does that.
// local is that value, or "" for the default. replicas is the mirror's number, or -1 for the default,
// which the number of brokers limits.
func MinISR(
	local string, replicas int16, brokers int, s *kmsg.MetadataResponseTopic,
	entries []kmsg.DescribeConfigsResponseResourceConfig, version int16,
) []mirror.Edit {
	const builtIn = 2
	values, overridden := readConfigs(entries, version)
	wanted, err := strconv.Atoi(config.Trim(values[KeyMinISR]))
	if err != nil { // the source does not show it
		return nil
	}
	here, err := strconv.Atoi(config.Trim(local))
	if err != nil {
		here = builtIn
	}
	if replicas < 0 {
		replicas = int16(min(config.DefaultReplicas, brokers))
	}
	sourceReplicas := math.MaxInt16
	for _, p := range s.Partitions {
		sourceReplicas = min(sourceReplicas, len(p.Replicas))
	}
	wanted = min(wanted, sourceReplicas)
	if int(replicas) < sourceReplicas {
		wanted = min(wanted, int(replicas)-1) // a smaller mirror must outlive the loss of a broker
	}
	// An equal override is copied too, because the default is lowered for a topic with few replicas.
	if wanted < builtIn || wanted < here || wanted == here && !overridden[KeyMinISR] {
		return nil
	}
	return []mirror.Edit{{Key: KeyMinISR, Value: new(strconv.Itoa(wanted))}}
}
