package liverestore

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
)

// warnOfWiderAccess compares who may use a topic that is restored under another name with who may use its original.
func (s *session) warnOfWiderAccess(ctx context.Context, t target) {
	if t.Name == t.Source.Name || s.findCopy(t) != nil {
		return
	}
	current, err := admin.AllACLs(ctx, s.client)
	if errors.Is(err, kerr.SecurityDisabled) {
		return
	}
	if err != nil {
		s.Warnf("%s may give more access than %s, because the ACLs cannot be read: %v.", t.Name, t.Source.Name, err)
		return
	}
	copied := admin.TopicACLs{Name: t.Name}
	for _, b := range current {
		copied.ACLs = append(copied.ACLs, b.Entry())
	}
	original := admin.TopicACLs{Name: t.Source.Name, ACLs: copied.ACLs}
	if !t.IsBeside && len(s.point.ACLs) > 0 { // its ACLs may have gone with it, or be those of another cluster
		original.ACLs = s.listOldACLs()
	}
	s.Warn(admin.NewJudge(ctx, s.client, "").JudgeCopy(original, copied))
}

func (s *session) listOldACLs() (entries []acl.Entry) {
	for _, a := range s.point.ACLs {
		entries = append(entries, acl.Entry{
			ResourceType: kmsg.ACLResourceType(a.ResourceType), ResourceName: a.Resource,
			Pattern: kmsg.ACLResourcePatternType(a.PatternType), Principal: a.Principal, Host: a.Host,
			Operation: kmsg.ACLOperation(a.Operation), Permission: kmsg.ACLPermissionType(a.Permission),
		})
	}
	return entries
}
