package controller

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// The highest values that Kafka 4.3 knows. Its nodes cannot read an ACL beyond them.
const (
	lastResourceType                   = kmsg.ACLResourceTypeUser
	lastPattern                        = kmsg.ACLResourcePatternTypePrefixed
	lastOperation    kmsg.ACLOperation = 15 // TWO_PHASE_COMMIT
	lastPermission                     = kmsg.ACLPermissionTypeAllow
)

// maxACLComparisons bounds the work of one DeleteAcls request, whose filters could each be compared with every ACL.
const maxACLComparisons = 20_000_000

// ACLEntry returns the ACL that a creation asks for, without an id.
func ACLEntry(c kmsg.CreateACLsRequestCreation) acl.Entry {
	return acl.Entry{
		ResourceType: c.ResourceType, ResourceName: c.ResourceName, Pattern: c.ResourcePatternType,
		Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType,
	}
}

// CreateACLs stores the valid ACLs of a request. One that exists already succeeds without a record.
func (c *Core) CreateACLs(s Step, req *kmsg.CreateACLsRequest) Result {
	res := req.ResponseKind().(*kmsg.CreateACLsResponse)
	refuseAll := func(err *Error) Result {
		res.Results = res.Results[:0]
		for range req.Creations {
			res.Results = append(res.Results, kmsg.CreateACLsResponseResult{ErrorCode: err.Code, ErrorMessage: err.text()})
		}
		return Result{Response: res, Err: err}
	}
	var recs []records.Versioned
	added := map[acl.Entry]bool{}
	for _, creation := range req.Creations {
		e := ACLEntry(creation)
		if isFilter(e) {
			return refuseAll(refuse(kerr.UnknownServerError, "ANY and MATCH are valid only in a filter, not in an ACL."))
		}
		row := kmsg.CreateACLsResponseResult{ErrorMessage: ptr("")}
		if err := cmp.Or(checkACL(e), checkHost(e.Host, s.Image.Features())); err != nil {
			row.ErrorCode, row.ErrorMessage = err.Code, err.text()
		} else if !added[e] && !s.Image.ACLs().Contains(e) {
			if len(recs) == maxRecordsPerRequest {
				return refuseAll(errBatchTooLarge())
			}
			added[e] = true
			e.ID = uuid.Random(s.Rand)
			recs = append(recs, image.ACLRecord(e))
		}
		res.Results = append(res.Results, row)
	}
	return Result{Records: recs, Response: res, Atomic: true}
}

func isFilter(e acl.Entry) bool {
	return e.ResourceType == kmsg.ACLResourceTypeAny || e.Operation == kmsg.ACLOperationAny || e.Permission == kmsg.ACLPermissionTypeAny ||
		e.Pattern == kmsg.ACLResourcePatternTypeAny || e.Pattern == kmsg.ACLResourcePatternTypeMatch
}

func known[T ~int8](value, last T) bool { return value > 0 && value <= last }

func checkACL(e acl.Entry) *Error {
	_, validPrincipal := principal.Parse(e.Principal)
	switch {
	case e.ResourceType == kmsg.ACLResourceTypeCluster && e.ResourceName != acl.ClusterName:
		return refuse(kerr.InvalidRequest, "The only valid name for the CLUSTER resource is %s", acl.ClusterName)
	case e.ResourceName == "":
		return refuse(kerr.InvalidRequest, "Invalid empty resource name")
	case !known(e.ResourceType, lastResourceType):
		return refuse(kerr.InvalidRequest, "Invalid resourceType UNKNOWN")
	case !known(e.Pattern, lastPattern):
		return refuse(kerr.InvalidRequest, "Invalid patternType UNKNOWN")
	case !known(e.Operation, lastOperation):
		return refuse(kerr.InvalidRequest, "Invalid operation UNKNOWN")
	case !known(e.Permission, lastPermission):
		return refuse(kerr.InvalidRequest, "Invalid permissionType UNKNOWN")
	case !validPrincipal:
		return refuse(kerr.InvalidRequest,
			"Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", e.Principal)
	}
	return nil
}

func checkHost(host string, f image.Features) *Error {
	switch {
	case host == "" && f.CIDRHosts(): // older clusters keep accepting it
		return refuse(kerr.InvalidRequest, "Host pattern cannot be null or empty")
	case !acl.IsRange(host):
		return nil
	case !f.CIDRHosts():
		return refuse(kerr.UnsupportedVersion, "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.")
	}
	if _, err := acl.ParseRange(host); err != nil {
		return refuse(kerr.InvalidRequest, "Invalid CIDR notation '%s': %v", host, err)
	}
	return nil
}

// DeleteACLs removes what the filters match. An ACL that several filters match is listed for each and removed once.
// A request that passes a limit removes nothing.
func (c *Core) DeleteACLs(s Step, req *kmsg.DeleteACLsRequest) Result {
	res := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	deletion := newACLDeletion(s.Image.ACLs())
	for _, f := range req.Filters {
		row, err := deletion.apply(acl.Filter{
			ResourceType: f.ResourceType, ResourceName: f.ResourceName, Pattern: f.ResourcePatternType,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType,
		})
		if err != nil {
			res.Results = nil
			for range req.Filters {
				res.Results = append(res.Results, kmsg.DeleteACLsResponseResult{ErrorCode: err.Code, ErrorMessage: err.text()})
			}
			return Result{Response: res, Err: err}
		}
		res.Results = append(res.Results, row)
	}
	return Result{Records: deletion.records, Response: res, Atomic: true}
}

// aclDeletion is the state of one DeleteAcls request.
type aclDeletion struct {
	all         []*acl.Entry
	byName      map[string][]*acl.Entry
	byPrincipal map[string][]*acl.Entry

	removed     map[uuid.UUID]bool
	records     []records.Versioned
	comparisons int
	matches     int
}

func newACLDeletion(set acl.Set) *aclDeletion {
	d := &aclDeletion{byName: map[string][]*acl.Entry{}, byPrincipal: map[string][]*acl.Entry{}, removed: map[uuid.UUID]bool{}}
	for e := range set.All() {
		d.all = append(d.all, &e)
		d.byName[e.ResourceName] = append(d.byName[e.ResourceName], &e)
		d.byPrincipal[e.Principal] = append(d.byPrincipal[e.Principal], &e)
	}
	return d
}

// candidates returns the shortest list that holds every match of f.
func (d *aclDeletion) candidates(f acl.Filter) []*acl.Entry {
	list := d.all
	if f.ResourceName != nil && f.Pattern != kmsg.ACLResourcePatternTypeMatch {
		list = d.byName[*f.ResourceName]
	}
	if f.Principal != nil && len(d.byPrincipal[*f.Principal]) < len(list) {
		list = d.byPrincipal[*f.Principal]
	}
	return list
}

// apply returns the result of one filter, or an error for the whole request.
func (d *aclDeletion) apply(f acl.Filter) (row kmsg.DeleteACLsResponseResult, _ *Error) {
	switch {
	case !known(f.ResourceType, lastResourceType) || !known(f.Pattern, lastPattern):
		return kmsg.DeleteACLsResponseResult{ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: ptr("Unknown patternFilter.")}, nil
	case !known(f.Operation, lastOperation) || !known(f.Permission, lastPermission):
		return kmsg.DeleteACLsResponseResult{ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: ptr("Unknown entryFilter.")}, nil
	}
	candidates := d.candidates(f)
	if d.comparisons += len(candidates); d.comparisons > maxACLComparisons {
		return row, refuse(kerr.InvalidRequest, "The filters need more than %d comparisons: send fewer at once.", maxACLComparisons)
	}
	for _, e := range candidates {
		if !f.Matches(*e) {
			continue
		}
		if !d.removed[e.ID] {
			d.removed[e.ID] = true
			d.records = append(d.records, records.Versioned{Record: &records.RemoveAccessControlEntryRecord{ID: e.ID}})
		}
		if len(d.records) > maxRecordsPerRequest {
			return row, refuse(kerr.InvalidRequest, "Cannot remove more than %d acls in a single delete operation.", maxRecordsPerRequest)
		}
		if d.matches++; d.matches > 10*maxRecordsPerRequest {
			return row, refuse(kerr.InvalidRequest, "The filters have more than %d matches: send fewer at once.", 10*maxRecordsPerRequest)
		}
		row.MatchingACLs = append(row.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
			ResourceType: e.ResourceType, ResourceName: e.ResourceName, ResourcePatternType: e.Pattern,
			Principal: e.Principal, Host: e.Host, Operation: e.Operation, PermissionType: e.Permission,
		})
	}
	return row, nil
}
