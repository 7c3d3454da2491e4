package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/test/harness/testnode"
)

const (
	movedRecords = 40
	// operatorRate is a throttle that weir move replaces, and has to put back.
	operatorRate = "follower.replication.throttled.rate=7"
)

var movedTopics = []string{"copied", "local"}

// writeMoves leaves an unfinished move to another broker, and one to another disk.
func (r release) writeMoves(t *testing.T, binary string) {
	c, second := fixture{release: r, layout: moving}.startWithSecondBroker(t, binary)
	s := c.connect(t)
	for _, topic := range movedTopics {
		s.createTopicOn(topic, 1)
		s.runTool("move topic "+topic+" --from 1 --no-throttle --yes --to-dir", s.node.LogDirs[0])
		for i := range movedRecords {
			s.produce(s.client, topic, fmt.Sprint(i), filler(100_000))
		}
	}
	s.runTool("cluster set --yes " + operatorRate)
	s.runTool("move partition copied-0 --to 2 --throttle 1B/s --no-wait --yes")
	s.runTool("move topic local --from 1 --throttle 1B/s --no-wait --yes --to-dir", s.node.LogDirs[1])
	s.runTool("move throttle 2B/s --yes")
	second.Stop(t)
	c.stop(t)
	c.save(t)
}

// continueMoves changes the throttle of the release's moves and cancels them, which needs the release's records.
func (r release) continueMoves(t *testing.T, binary string) (f facts) {
	s := fixture{release: r, layout: moving}.restore(t, binary).start(t)
	f.addThrottles(s, "at the start")
	s.runTool("move list")
	s.runTool("move throttle 3B/s --yes")
	s.runTool("move cancel --all --yes")
	s.runTool("move wait")
	testnode.Until(t, testnode.Patience, "the records of the moves are removed", func() error {
		if configs := s.listThrottles(); strings.Contains(configs, meaning.MovePrefix) {
			return fmt.Errorf("left: %s", configs)
		}
		return nil
	})
	f.addThrottles(s, "at the end")
	for _, topic := range movedTopics {
		replicas, records := s.topic(topic).Partitions[0].Replicas, s.read(topic, 0, readCommitted)
		f.addf("%s: replicas %v, %d records", topic, replicas, len(records))
	}
	s.runTool("move partition copied-0 --from 1 --no-throttle --yes", "--to-dir", s.node.LogDirs[1])
	return f
}

func (f *facts) addThrottles(s *session, when string) { f.addf("%s: %s", when, s.listThrottles()) }

// listThrottles returns the throttles and their records in one line, so that a leftover shows.
func (s *session) listThrottles() string {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker},
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "copied"},
	}
	res, err := req.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	var configs []string
	for _, resource := range res.Resources {
		check(s.t, kerr.ErrorForCode(resource.ErrorCode))
		for _, c := range resource.Configs {
			if strings.HasPrefix(c.Name, meaning.MovePrefix) {
				configs = append(configs, c.Name)
			} else if strings.Contains(c.Name, ".throttled.") && c.Value != nil && *c.Value != "" {
				configs = append(configs, c.Name+"="+*c.Value)
			}
		}
	}
	slices.Sort(configs)
	return strings.Join(configs, " ")
}
