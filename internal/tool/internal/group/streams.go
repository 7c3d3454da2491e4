package group

import (
	"regexp"
	"strings"
)

var internalEnding = regexp.MustCompile(
	`-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`)

// IsInternalTopic says whether a topic is named as those that Kafka Streams makes for the application with this id.
func IsInternalTopic(id, topic string) bool {
	return strings.HasPrefix(topic, id+"-") && internalEnding.MatchString(topic)
}
