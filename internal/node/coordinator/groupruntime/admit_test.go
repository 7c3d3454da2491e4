package groupruntime

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/metadata/image"
)

const testLimit = 512 << 10

// creators make a group in every way, and return the error code.
var creators = map[string]func(ctx context.Context, g *Groups, id string) int16{
	"offsets": func(ctx context.Context, g *Groups, id string) int16 {
		q := commitRequest(1)
		q.Group = id
		return g.Commit(ctx, q).Topics[0].Partitions[0].ErrorCode
	},
	"classic": func(ctx context.Context, g *Groups, id string) int16 {
		q := joinRequest("")
		q.Group, q.Protocols[0].Metadata = id, make([]byte, 2000)
		return g.Join(ctx, q, classic.Client{}).(*kmsg.JoinGroupResponse).ErrorCode
	},
	"consumer": func(ctx context.Context, g *Groups, id string) int16 {
		q := &kmsg.ConsumerGroupHeartbeatRequest{
			Version: 1, Group: id, MemberID: "a", RebalanceTimeoutMillis: 5000, SubscribedTopicNames: []string{"t"},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
		return g.ConsumerHeartbeat(ctx, q, classic.Client{}).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
	},
	"share": func(ctx context.Context, g *Groups, id string) int16 {
		q := &kmsg.ShareGroupHeartbeatRequest{GroupID: id, MemberID: "a", SubscribedTopicNames: []string{"absent"}}
		if _, err := g.ShareHeartbeat(ctx, q, classic.Client{}); err != nil {
			return err.Kind.Code
		}
		return 0
	},
	"streams": func(ctx context.Context, g *Groups, id string) int16 {
		res, _ := g.StreamsHeartbeat(ctx, &kmsg.StreamsGroupHeartbeatRequest{
			Group: id, MemberID: "a", RebalanceTimeoutMillis: 5000,
			ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
				Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}},
			},
		}, classic.Client{})
		return res.ErrorCode
	},
}

func inLimitedRig(t *testing.T, f func(r *rig, pool *limit.Pool, leaky, bystander context.Context)) {
	inStreamsRig(t, func(r *rig) {
		pool := limit.NewPool(nil, limit.Spec{Max: testLimit})
		r.reconfigure(func(o *Options) {
			o.Pool = pool
			o.Config.Share = share.Config{MaxSize: 1, Settings: func(*image.Image, string) consumer.Settings {
				return consumer.Settings{Session: 10 * time.Second}
			}}
		})
		r.lead(1)
		f(r, pool, limit.WithClient(r.ctx, limit.Client{ID: "leaky"}), limit.WithClient(r.ctx, limit.Client{ID: "bystander"}))
	})
}

// untilRefused returns how often a request succeeded.
func (r *rig) untilRefused(request func(i int) int16) int {
	r.Helper()
	for i := range 1000 {
		if code := request(i); code == kerr.CoordinatorLoadInProgress.Code {
			return i
		} else if code != 0 {
			r.Fatal(kerr.ErrorForCode(code))
		}
	}
	r.Fatal("it was never refused")
	return 0
}

func TestAClientThatLeaksGroupsIsRefusedAlone(t *testing.T) {
	for name, create := range creators {
		t.Run(name, func(t *testing.T) {
			inLimitedRig(t, func(r *rig, pool *limit.Pool, leaky, bystander context.Context) {
				made := r.untilRefused(func(i int) int16 { return create(leaky, r.groups, fmt.Sprint(i)) })
				if used := pool.Used(); used < testLimit || used > testLimit+testLimit/16 {
					r.Errorf("refused at %d bytes", used)
				}
				if code := create(bystander, r.groups, "other"); code != 0 {
					r.Errorf("the bystander: %v", kerr.ErrorForCode(code))
				}
				if r.follow(); pool.Used() != 0 || pool.Lent() != 0 {
					r.Errorf("a follower uses %d and has borrowed %d", pool.Used(), pool.Lent())
				}
				if r.lead(1); pool.Used() < int64(made)<<10 { // classic members that have not synced are not stored
					r.Errorf("the load has counted %d bytes", pool.Used())
				}
				time.Sleep(time.Minute) // the members expire
				for i := range made {
					if err := r.groups.Delete(r.ctx, fmt.Sprint(i)); err != nil {
						r.Fatal(err)
					}
				}
				err := r.groups.Delete(r.ctx, "other")
				if synctest.Wait(); err != nil || pool.Used() != 0 {
					r.Errorf("without groups, %d bytes are used; %v", pool.Used(), err)
				}
			})
		})
	}
}

func TestAFullCoordinatorStillReplacesOffsets(t *testing.T) {
	inLimitedRig(t, func(r *rig, pool *limit.Pool, leaky, _ context.Context) {
		commit := func(partition int) int16 {
			q := commitRequest(1)
			p := &q.Topics[0].Partitions[0]
			p.Partition, p.Metadata = int32(partition), new(strings.Repeat("m", 4000))
			return r.groups.Commit(leaky, q).Topics[0].Partitions[0].ErrorCode
		}
		if r.untilRefused(commit); pool.Used() < testLimit*3/2 || pool.Used() > testLimit*25/16 {
			r.Errorf("one group has grown to %d bytes", pool.Used())
		}
		if code := commit(0); code != 0 {
			r.Error(kerr.ErrorForCode(code))
		}
		time.Sleep(3 * time.Hour)
		if synctest.Wait(); pool.Used() != 0 || pool.Lent() != 0 {
			r.Errorf("after the expiry, %d is used and %d lent", pool.Used(), pool.Lent())
		}
	})
}
