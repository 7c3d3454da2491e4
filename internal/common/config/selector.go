package config

import "fmt"

// SelectsNearReplicas reports whether replica.selector.class sends consumers to the followers in their racks.
// Any class other than Kafka's two is an error.
func (s *Static) SelectsNearReplicas() (bool, error) {
	const (
		key    = "replica.selector.class"
		near   = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
		leader = "org.apache.kafka.common.replica.LeaderSelector"
	)
	if s.Null(key) {
		return false, nil
	}
	switch class := s.String(key); class {
	case near:
		return true, nil
	case leader, "":
		return false, nil
	default:
		return false, fmt.Errorf("%s=%s: Weir runs no Java classes, it knows %s and %s", key, class, near, leader)
	}
}
