package mirroring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// checkHiddenGroups narrows the link's right to see groups. Apache Kafka then lists fewer, without an error.
func checkHiddenGroups(t *testing.T, source, target *site) {
	describe := func(name string) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:mirror").AllowHosts("*").Groups(name).Operations(kadm.OpDescribe)
	}
	source.removeACLs(t, describe("*"))
	target.awaitDescription(t, "the source lists no selected group")
	source.addACLs(t, describe(group))
	target.awaitDescription(t, "any group that the source hides")
}

func checkACLs(t *testing.T, source, target *site) {
	target.fence(t, localName)
	target.administer(t, "a local group", func(ctx context.Context, admin *kadm.Client) error {
		return admin.CommitAllOffsets(ctx, localName, kadm.Offsets{events: {0: {Topic: events, LeaderEpoch: -1}}})
	})
	source.addACLs(t, kadm.NewACLs().Allow("User:mirror").Clusters().Operations(kadm.OpDescribe))
	target.mirror(t, "--alter", "--acls", "User:app")
	target.awaitACLs(t, "ALLOW ALL first", "ALLOW READ events", "ALLOW READ reader", "ALLOW READ state", "DENY DELETE state")
	target.awaitDescription(t, "it covers the local transactional id")
	source.removeACLs(t, kadm.NewACLs().Allow("User:app").AllowHosts().Topics(state).Operations(kadm.OpRead))
	target.awaitACLs(t, "ALLOW ALL first", "ALLOW READ events", "ALLOW READ reader")
}

func (s *site) awaitDescription(t *testing.T, want string) {
	t.Helper()
	testnode.Until(t, patience, want, func() error {
		if got := s.runMirror(t, "--describe"); !strings.Contains(got.Stdout, want) {
			return errors.New(got.Stdout + got.Stderr)
		}
		return nil
	})
}

func (s *site) removeACLs(t *testing.T, b *kadm.ACLBuilder) {
	s.administer(t, "a removed ACL", func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.DeleteACLs(ctx, b.ResourcePatternType(kadm.ACLPatternLiteral))
		return err
	})
}

func (s *site) addACLs(t *testing.T, all ...*kadm.ACLBuilder) {
	for _, b := range all {
		s.administer(t, "ACLs", func(ctx context.Context, admin *kadm.Client) error {
			results, err := admin.CreateACLs(ctx, b.ResourcePatternType(kadm.ACLPatternLiteral))
			for _, r := range results {
				err = errors.Join(err, r.Err)
			}
			return err
		})
	}
}

func (s *site) awaitACLs(t *testing.T, want ...string) {
	t.Helper()
	s.retry(t, "the copied ACLs", func(ctx context.Context, client *kgo.Client) error {
		res, err := (&kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}).RequestWith(ctx, client)
		if err != nil {
			return err
		}
		var got []string
		for _, r := range res.Resources {
			for _, a := range r.ACLs {
				got = append(got, fmt.Sprintf("%s %s %s", a.PermissionType, a.Operation, r.ResourceName))
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}
