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

func TestNoPlanFillsABrokerThatWasCordonedMeanwhile(t *testing.T) {
	for name, meanwhile := range map[string]change{
		"running": set("3", cordonKey, "*"),
		"stopped": func(s *fake.State) { s.Configs["3"][cordonKey], s.Fenced = "*", ids{3} },
	} {
		runAfter(t, name, meanwhile, func(c *fake.Cluster) {
			const want = "broker 3 has been cordoned"
			p := planCopy("t", 1, 3)
			c.Expect(p.Start(c.Ctx, c.Client), want)
			c.Expect(p.Run(c.Ctx, c.Client, nil), want)
			c.Expect(Run{Plan: p}.Execute(c.Ctx, c.Client), want)
			c.Expect(Run{Plan: p, Leaving: ids{2}}.Execute(c.Ctx, c.Client), want)
			c.ExpectReplicas(1, 2)
			expectNoThrottles(c)
		})
	}
	runAfter(t, "unregistered", func(*fake.State) {}, func(c *fake.Cluster) {
		c.Expect(planCopy("t", 1, 9).Start(c.Ctx, c.Client), "broker 9 has been cordoned or removed")
	})
	runAfter(t, "it only keeps its replica", set("1", cordonKey, "*"), func(c *fake.Cluster) {
		mustStart(c, planCopy("t", 1, 3))
	})
}

func TestRunSkipsABrokerThatIsCordonedAfterItsStart(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		run := Run{Plan: planCopy("t", 1, 3)}
		run.Notify = func(Event) { c.Do(set("3", cordonKey, "*")) }
		c.Expect(run.Execute(c.Ctx, c.Client), ErrSkipped.Error())
		c.ExpectReplicas(1, 2)
		expectNoThrottles(c)
	})
}
