package image

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
)

// ACLs returns the access control lists. CIDR ranges match only from the metadata.version that has them: older releases stored
// such hosts without effect, and replacing the binary must not change who has access.
func (i *Image) ACLs() acl.Set { return i.acls.WithRanges(i.features.CIDRHosts()) }

// ACLRecord returns the record that creates an ACL.
func ACLRecord(e acl.Entry) records.Versioned {
	r := records.NewAccessControlEntryRecord()
	r.ID, r.ResourceType, r.ResourceName, r.PatternType = e.ID, int8(e.ResourceType), e.ResourceName, int8(e.Pattern)
	r.Principal, r.Host, r.Operation, r.PermissionType = e.Principal, e.Host, int8(e.Operation), int8(e.Permission)
	return records.Versioned{Record: &r}
}

func (i *Image) addACL(r *records.AccessControlEntryRecord, v records.Versioned) {
	i.aclRecords = i.aclRecords.Set(r.ID, v)
	i.acls = i.acls.With(acl.Entry{
		ID:           r.ID,
		ResourceType: kmsg.ACLResourceType(r.ResourceType),
		ResourceName: r.ResourceName,
		Pattern:      kmsg.ACLResourcePatternType(r.PatternType),
		Principal:    r.Principal,
		Host:         r.Host,
		Operation:    kmsg.ACLOperation(r.Operation),
		Permission:   kmsg.ACLPermissionType(r.PermissionType),
	})
}

func (i *Image) removeACL(id uuid.UUID) {
	i.aclRecords = i.aclRecords.Delete(id)
	i.acls = i.acls.Without(id)
}
