package client

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// HasMoved reports whether an error means that the metadata behind a request was out of date: the topic is being
// created or was deleted, or the partition has another leader.
func HasMoved(err error) bool {
	return errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.UnknownTopicOrPartition) ||
		errors.Is(err, kerr.UnknownTopicID)
}
