package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestProducersOfATopicAreReportedOnlyToItsReaders(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("reader", "READ TOPIC t")
	r.grants.allow("viewer", "DESCRIBE TOPIC t", "DESCRIBE_CONFIGS TOPIC t")
	r.grants.allow("neighbour", "READ TOPIC other")
	img := r.images.Image()
	topic, _ := img.Topic("t")
	req := &kmsg.DescribeConfigsRequest{Version: longValuesVersion}
	for user, isShown := range map[string]bool{"reader": true, "viewer": false, "neighbour": false} {
		report := r.callAs(user, req).ReportProducers(img, r.replicas, 1)(topic)
		if (report != nil) != isShown {
			t.Errorf("%s got the report %+v", user, report)
		}
	}
}
