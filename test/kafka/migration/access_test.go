package migration

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/shareload"
)

// The users of a secured cluster, besides its super users.
const (
	appUser  = "app"      // runs all load
	outsider = "outsider" // has no ACLs
)

// grantAccess allows appUser what the load needs.
func (w *workload) grantAccess(t *testing.T) {
	allow := func() *kadm.ACLBuilder { return kadm.NewACLs().Allow("User:" + appUser).AllowHosts("*") }
	literal := func() *kadm.ACLBuilder { return allow().ResourcePatternType(kadm.ACLPatternLiteral) }
	for _, acls := range []*kadm.ACLBuilder{
		literal().Topics("load", "steps", linesTopic, countsTopic, shareload.Topic).Operations(kadm.OpRead, kadm.OpWrite),
		literal().Groups("resting", shareload.Group, wordCountID).Operations(kadm.OpRead),
		literal().TransactionalIDs("steps").Operations(kadm.OpWrite),
		allow().ResourcePatternType(kadm.ACLPatternPrefixed).Topics(wordCountID).TransactionalIDs(wordCountID).Operations(kadm.OpAll),
	} {
		retry(t, "ACLs", func(ctx context.Context) error {
			results, err := w.admin.CreateACLs(ctx, acls)
			for _, r := range results {
				if r.Err != nil {
					return r.Err
				}
			}
			return err
		})
	}
}

// checkAccess requires every broker to let the outsider log in, and to deny it a topic.
func (w *workload) checkAccess(t *testing.T) {
	client := w.cluster.ClientAs(t, outsider)
	defer client.Close()
	for _, broker := range client.SeedBrokers() {
		retry(t, "a request of "+outsider, func(ctx context.Context) error {
			res, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("load")}}}).RequestWith(ctx, broker)
			if err != nil {
				return fmt.Errorf("metadata: %w", err)
			}
			if res.Topics[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
				t.Errorf("a user without ACLs gets %+v", res.Topics[0])
			}
			return nil
		})
	}
}
