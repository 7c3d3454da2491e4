package link

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/mirror"
)

// setACLs gives the source an ALLOW for one group and a DENY for another, in the form of version 0.
func (s *fakeSource) setACLs(allowed, denied string) {
	entry := func(group string, p kmsg.ACLPermissionType) kmsg.DescribeACLsResponseResource {
		return kmsg.DescribeACLsResponseResource{ResourceType: kmsg.ACLResourceTypeGroup, ResourceName: group, ACLs: []kmsg.DescribeACLsResponseResourceACL{
			{Principal: "User:app", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: p},
		}}
	}
	s.change(func() {
		s.acls = kmsg.DescribeACLsResponse{Resources: []kmsg.DescribeACLsResponseResource{
			entry(allowed, kmsg.ACLPermissionTypeAllow), entry(denied, kmsg.ACLPermissionTypeDeny),
		}}
	})
}

func TestACLsGrantOnlyAfterAllThatRevokes(t *testing.T) {
	inRig(t, func(r *rig) {
		want := func(cause mirror.Cause, log string) {
			t.Helper()
			s := r.status()
			r.change(func() {
				if got := fmt.Sprint(r.aclLog); got != log || s.ACLs.Problem.Cause != cause {
					t.Errorf("got %s and %+v, want %s and %q", got, s.ACLs.Problem, log, cause)
				}
				r.aclLog = nil
			})
		}
		r.src.setACLs("allow1", "deny1")
		r.start(mirror.Link{Topics: ".*", ACLs: ".*"})
		want("", "[+deny1 +allow1]")

		r.change(func() { r.aclErr = kerr.InvalidRequest.Code })
		r.src.setACLs("allow2", "deny2")
		want(mirror.Failed, "[-allow1]")
		r.change(func() { r.aclErr = 0 })
		want("", "[+deny2 +allow2 -deny1]")

		r.src.change(func() { r.src.acls = kmsg.DescribeACLsResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code} })
		want(mirror.Denied, "[]")

		r.change(func() { r.catchUp = func() { r.enterLocked(mirror.Ended) } })
		r.src.setACLs("allow3", "deny3")
		want("", "[]")
	})
}

func TestACLsOpenNoLocalGroupOrTransactionalID(t *testing.T) {
	inRig(t, func(r *rig) {
		grant := func(kind kmsg.ACLResourceType, names ...string) {
			r.src.change(func() {
				for _, name := range names {
					r.src.acls.Resources = append(r.src.acls.Resources, kmsg.DescribeACLsResponseResource{
						ResourceType: kind, ResourceName: name, ACLs: []kmsg.DescribeACLsResponseResourceACL{
							{Principal: "User:app", Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow},
						},
					})
				}
			})
		}
		want := func(cause mirror.Cause, log string, skipped int) {
			t.Helper()
			s := r.status()
			r.change(func() {
				if got := fmt.Sprint(r.aclLog); got != log || s.ACLs.Problem.Cause != cause || len(s.Skipped) != skipped {
					t.Errorf("got %s, %+v and %q; want %s, %q and %d skipped", got, s.ACLs.Problem, s.Skipped, log, cause, skipped)
				}
			})
		}
		r.src.groups["copied"] = at(1)
		r.change(func() { r.addTopicLocked(txnruntime.Topic, 1, 1) })
		r.start(mirror.Link{Topics: ".*", Groups: ".*", ACLs: ".*"})

		r.change(func() { r.active, r.offsets["idle payroll"] = "busy", "1" })
		grant(kmsg.ACLResourceTypeGroup, "*", "busy", "copied", "idle")
		grant(kmsg.ACLResourceTypeTransactionalId, "own", "theirs")
		want("", "[+copied +theirs]", 4)

		r.change(func() { clear(r.asked) })
		r.settle()
		r.change(func() {
			if n := r.asked[kmsg.ListGroups]; n > 0 {
				t.Errorf("the groups were listed %d times without a change", n)
			}
			r.txnErr = kerr.TransactionalIDAuthorizationFailed.Code
		})
		grant(kmsg.ACLResourceTypeTransactionalId, "new")
		want(mirror.Failed, "[+copied +theirs]", 5)
		r.change(func() { r.txnErr = 0 })
		want("", "[+copied +theirs +new]", 4)
	})
}
