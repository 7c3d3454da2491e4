package group

import (
	"time"

	"weir/internal/node/metadata/image"
)

// failoverSession is how long a classic member has at least to find its new coordinator after a failure.
//
// Apache Kafka moves a coordinator 9 s later than Weir, so a member whose session lasts 10 s, like Sarama's, survives
// an outage of 19 s there. Longer sessions stay as they are, so that dead members are replaced no later.
const failoverSession = 19 * time.Second

// hasFailedBroker reports whether a broker is fenced without having shut down.
func hasFailedBroker(img *image.Image) bool {
	for b := range img.Brokers() {
		if b.Fenced && !b.InControlledShutdown {
			return true
		}
	}
	return false
}
