package usage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

const (
	deadLetterKey = "errors.deadletterqueue.group.enable"
	judgeTimeout  = 30 * time.Second
)

// Verdict says whether a topic has gone unused for a period. A topic that is in use has neither IsUnused nor a Doubt.
type Verdict struct {
	*Topic
	IsUnused bool
	// Doubt is why the topic cannot be judged.
	Doubt string
}

// duties is what topics may be needed for without any request of a client.
type duties struct {
	groups  []*group.Status // of all topics
	mirrors func(admin.Topic) *mirror.Topic
	holds   hold.Set
	configs map[string]client.ConfigValues
	err     error
}

// Judge returns a verdict for each topic, in their order.
func Judge(ctx context.Context, c *client.Client, topics []admin.Topic, period time.Duration) []Verdict {
	if len(topics) == 0 {
		return nil
	}
	var groups []*group.Status
	var groupsErr error
	var d duties
	var wg sync.WaitGroup
	wg.Go(func() { groups, groupsErr = group.ReadersStrictly(ctx, c) })
	wg.Go(func() { d = readDuties(ctx, c, topics) })
	all := readBrokers(ctx, c, topics, judgeTimeout)
	wg.Wait()
	addGroups(all, groups, groupsErr)
	d.groups = groups
	verdicts := make([]Verdict, len(all))
	for i, t := range all {
		verdicts[i] = judge(t, d, period)
	}
	return verdicts
}

func readDuties(ctx context.Context, c *client.Client, topics []admin.Topic) duties {
	ctx, cancel := context.WithTimeout(ctx, judgeTimeout)
	defer cancel()
	// Without DESCRIBE, the brokers leave groups out of their lists and do not say so.
	if !c.MayDescribeCluster(ctx) || !c.HasClusterRight(ctx, kmsg.ACLOperationDescribeConfigs) {
		return duties{err: errors.New("that needs DESCRIBE and DESCRIBE_CONFIGS on the cluster")}
	}
	mirrors, mirrorsErr := admin.ReadMirrorState(ctx, c)
	holds, holdsErr := admin.ReadHolds(ctx, c, client.AnyNode)
	configs, configsErr := c.TopicConfigs(ctx, client.AnyNode, admin.TopicNames(topics), deadLetterKey)
	if configs != nil {
		configsErr = nil // it concerns single topics, which then have no entry
	}
	return duties{
		mirrors: func(t admin.Topic) *mirror.Topic { return mirrors.Topic(t.ID) },
		holds:   holds, configs: configs, err: cmp.Or(mirrorsErr, holdsErr, configsErr),
	}
}

func judge(t *Topic, d duties, period time.Duration) Verdict {
	if t.showsUse(period) {
		return Verdict{Topic: t}
	}
	doubt := cmp.Or(t.findGap(), d.findDuty(t, period), t.findDoubt(period))
	return Verdict{Topic: t, IsUnused: doubt == "", Doubt: doubt}
}

func (t *Topic) showsUse(period time.Duration) bool {
	isRecent := func(s traffic.Activity) bool { return s.Last != nil && s.Last.AgeMs < period.Milliseconds() }
	hasMembers := func(g *group.Status) bool { return len(t.ListMembers(g)) > 0 }
	return isRecent(t.Use.Writes) || isRecent(t.Use.Reads) || slices.ContainsFunc(t.Groups, hasMembers) ||
		t.ReadAt.Sub(t.NewestRecord).Abs() < period
}

func (t *Topic) findGap() string {
	if clauses := t.listErrors(); len(clauses) > 0 {
		return clauses[0]
	}
	return ""
}

func (d duties) findDuty(t *Topic, period time.Duration) string {
	if t.Internal || admin.InternalContent(t.Name) != "" || t.Name == config.RegistryTopic {
		return "the brokers or the schema registry keep their state there"
	}
	if d.err != nil {
		return fmt.Sprintf("groups, mirrors and restores could not be checked: %v", d.err)
	}
	m := d.mirrors(t.Topic)
	_, isHeld := d.holds[t.ID]
	owner := slices.IndexFunc(d.groups, func(g *group.Status) bool { return group.IsInternalTopic(g.ID, t.Name) })
	switch {
	case !m.Writable():
		return "a mirror or a restore fills it"
	case m != nil && t.ReadAt.Sub(time.UnixMilli(m.EndedMs)) < period:
		return "a mirror or a restore has filled it within that time"
	case isHeld:
		return "its restore is not finished; see weir restore --finish"
	case d.configs[t.Name] == nil:
		return "its settings could not be read"
	case config.IsTrue(d.configs[t.Name][deadLetterKey]):
		return "it takes the dead letters of share groups"
	case owner >= 0:
		return "it holds state of the Kafka Streams application " + d.groups[owner].ID
	}
	return ""
}

func (t *Topic) findDoubt(period time.Duration) string {
	switch {
	case len(t.Groups) > 0: // no request returns the time of a commit
		return "groups have offsets there, which may be recent: " + cli.Some(group.IDs(t.Groups))
	case t.NewestRecord.After(t.ReadAt):
		return "a record's timestamp is in the future"
	case !t.Use.IsUnusedFor(period):
		return "the brokers have watched it for only " + amount.Roughly(t.Watched().Seconds()) +
			", since its creation, an upgrade, a crash or a change of brokers"
	}
	return ""
}
