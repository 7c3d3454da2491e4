package doctor

import (
	"testing"

	"weir/internal/ops/admin/group"
)

func (c *Cluster) setWritten(records ...int64) {
	for i, n := range records {
		c.updateLog(part(int32(i)), func(l *Log) { l.Written, l.WrittenLate = n, n/10 })
	}
}

func (c *Cluster) addIdleMember(topic string) *group.Status {
	s := c.readOnce(100)
	s.Assignor = "range"
	s.Members = append(s.Members, group.Member{ID: "n", Subscription: &group.Subscription{Topics: []string{topic}}})
	return s
}

func TestOnlyAHeavyImbalanceIsAHotPartition(t *testing.T) {
	c := healthy()
	c.readOnce(5)
	for _, records := range [][]int64{{hotRecords - 1, 0, 0}, {90_000, 30_000, 20_000}, {90_000, 90_000, 0}} {
		c.setWritten(records...)
		expectNoFinding(t, c)
	}
	c.setWritten(hotRecords, 0, 0)
	expectOnly(t, c, Advice, "group g has a lag of 95 there")
	c.Topics[0].Partitions = c.Topics[0].Partitions[:1]
	expectNoFinding(t, c)
}

func TestMemberThatCannotHelpIsNoFinding(t *testing.T) {
	c := healthy()
	c.addIdleMember("t").Assignor = "stream"
	expectNoFinding(t, c)
	c.addIdleMember("t").Members[1].Subscription.Topics = nil
	expectNoFinding(t, c)
}

func TestOneBurstIsNoHotPartition(t *testing.T) {
	const burst = 12_000
	for _, steady := range []int64{0, 1000} {
		for _, late := range []int64{0, burst} {
			c := healthy()
			c.setWritten(steady, steady, steady)
			c.updateLog(part(0), func(l *Log) {
				l.Written += burst
				l.WrittenLate += late
			})
			expectNoFinding(t, c)
		}
	}
}
