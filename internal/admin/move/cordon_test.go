package move

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	fake "weir/test/harness/fakecluster"
)

func TestBrokerThatReturnsDuringItsDecommissionIsCordoned(t *testing.T) {
	likeKafka := func(s *fake.State) {
		s.Fenced, s.Configs["2"][cordonKey] = ids{2}, "/b"
		s.After = func(res kmsg.Response) {
			described, ok := res.(*kmsg.DescribeConfigsResponse)
			if ok && s.Fenced != nil && described.Resources[0].ResourceName == "2" {
				described.Resources[0].ErrorCode = kerr.InvalidRequest.Code
			}
		}
	}
	runAfter(t, "as on Apache Kafka", likeKafka, func(c *fake.Cluster) {
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3}), leaving: ids{2}}
		x.polled = func(s *fake.State) {
			s.Fenced = nil
			finish(s)
		}
		c.Expect(x.execute(c.Ctx, c), "")
		x.expectPrinted(c, "cannot cordon broker 2, so new partitions may still be placed on it: it is down")
		c.Do(func(s *fake.State) { expectText(c, []string{s.Configs["2"][cordonKey]}, "*") })
	})
}
