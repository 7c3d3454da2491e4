package client

import (
	"context"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestClusterRightsWithoutWeirsReport(t *testing.T) {
	const (
		describe        = 1 << kmsg.ACLOperationDescribe
		alter           = 1 << kmsg.ACLOperationAlter
		deletion        = 1 << kmsg.ACLOperationDelete
		describeConfigs = 1 << kmsg.ACLOperationDescribeConfigs
	)
	denied := kerr.ClusterAuthorizationFailed.Code
	for name, c := range map[string]struct {
		field       int32
		configsCode int16
		want        operations
		maxAge      time.Duration
	}{
		"not reported": {math.MinInt32, denied, operations{}, rightsMaxAge},
		"reported":     {describe, denied, operations{describe, ^(describe | deletion)}, rightsMaxAge},
		"only configs": {0, 0, operations{forbidden: describe | alter}, loggedRightsMaxAge},
		"no rights":    {0, denied, operations{forbidden: describe | alter | describeConfigs}, loggedRightsMaxAge},
	} {
		broker := requestorFunc(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
			if kmsg.Key(req.Key()) == kmsg.DescribeCluster {
				return &kmsg.DescribeClusterResponse{ClusterAuthorizedOperations: c.field}, nil
			}
			rows := []kmsg.DescribeConfigsResponseResource{{ErrorCode: c.configsCode}}
			return &kmsg.DescribeConfigsResponse{Resources: rows}, nil
		})
		got, maxAge, err := readClusterRights(t.Context(), broker, true)
		if err != nil || got != c.want || maxAge != c.maxAge {
			t.Errorf("%s: got %+v for %s (%v), want %+v for %s", name, got, maxAge, err, c.want, c.maxAge)
		}
	}
}

func TestUnreportedTopicRightsForbidNothing(t *testing.T) {
	rights := NewRights(nil)
	for field, want := range map[int32]bool{math.MinInt32: false, 0: false, 1 << kmsg.ACLOperationDescribe: true} {
		rights.record(MetadataRequest("a"), &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{
			Topic: new("a"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 1), AuthorizedOperations: field,
		}}})
		if got := rights.Lacks(t.Context(), OnTopic(kmsg.ACLOperationRead, "a")); got != want {
			t.Errorf("with the field %d, Lacks is %t", field, got)
		}
	}
}

func TestSilentClusterNeitherForbidsNorConfirms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alter, start := OnCluster(kmsg.ACLOperationAlter), time.Now()
		frozen := NewRights(func(func(context.Context, *Client)) error { return nil })
		for range 10 {
			if frozen.Lacks(t.Context(), alter) {
				t.Error("an unknown right counts as missing")
			}
		}
		if waited := time.Since(start); waited != grantWait {
			t.Errorf("the callers have waited %s in all", waited)
		}
		failing := NewRights(func(func(context.Context, *Client)) error { return io.EOF })
		for _, rights := range []*Rights{frozen, failing} {
			rights.cluster.operations = parseOperations(1 << kmsg.ACLOperationAlter)
			if err := rights.Confirm(t.Context(), alter); err == nil || IsUnauthorized(err) {
				t.Errorf("with only an old report, Confirm returns %v", err)
			}
		}
	})
}

func TestDeniedGroupsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rights := NewRights(nil)
		for _, forget := range []func(){func() { <-time.After(deniedGroupsMaxAge + time.Second) }, rights.Expire} {
			rights.SetGroupDenied("a", true)
			if !rights.IsGroupDenied("a") || rights.IsGroupDenied("b") {
				t.Errorf("the denied groups are %v", rights.deniedGroups)
			}
			forget()
			if rights.IsGroupDenied("a") {
				t.Error("the group is still denied")
			}
		}
	})
}
