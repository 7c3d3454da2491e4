package adminlog

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *changes) addACL(code int16, action string, a kmsg.CreateACLsRequestCreation) {
	c.add(code, action, "permission", a.PermissionType.String(), "operation", a.Operation.String(), "acl_principal", a.Principal, "acl_host", a.Host,
		"resource_type", a.ResourceType.String(), "pattern", a.ResourcePatternType.String(), "resource", a.ResourceName)
}

func createACLs(c *changes, req *kmsg.CreateACLsRequest, res *kmsg.CreateACLsResponse) {
	for i := range min(len(req.Creations), len(res.Results)) {
		c.addACL(res.Results[i].ErrorCode, "create_acl", req.Creations[i])
	}
}

func deleteACLs(c *changes, _ *kmsg.DeleteACLsRequest, res *kmsg.DeleteACLsResponse) {
	for _, r := range res.Results {
		if r.ErrorCode != 0 {
			c.add(r.ErrorCode, "delete_acl")
			continue
		}
		for _, a := range r.MatchingACLs {
			c.addACL(a.ErrorCode, "delete_acl", kmsg.CreateACLsRequestCreation{
				PermissionType: a.PermissionType, Operation: a.Operation, Principal: a.Principal, Host: a.Host,
				ResourceType: a.ResourceType, ResourcePatternType: a.ResourcePatternType, ResourceName: a.ResourceName,
			})
		}
	}
}

func alterQuotas(c *changes, req *kmsg.AlterClientQuotasRequest, res *kmsg.AlterClientQuotasResponse) {
	quotas := map[string][]string{}
	for _, e := range req.Entries {
		entity := showEntity(e.Entity)
		for _, op := range e.Ops {
			text := "set " + op.Key + "=" + strconv.FormatFloat(op.Value, 'f', -1, 64)
			if op.Remove {
				text = "delete " + op.Key
			}
			quotas[entity] = append(quotas[entity], text)
		}
	}
	for _, e := range res.Entries {
		entity := showEntity(e.Entity)
		c.add(e.ErrorCode, "alter_quotas", "entity", entity, "quotas", quotas[entity])
	}
}

func showEntity[E kmsg.AlterClientQuotasRequestEntryEntity | kmsg.AlterClientQuotasResponseEntryEntity](entity []E) string {
	var parts []string
	for _, e := range entity {
		part := kmsg.AlterClientQuotasRequestEntryEntity(e)
		parts = append(parts, part.Type+"="+valueOr(part.Name, "<default>"))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

func alterCredentials(c *changes, req *kmsg.AlterUserSCRAMCredentialsRequest, res *kmsg.AlterUserSCRAMCredentialsResponse) {
	codes := map[string]int16{}
	for _, r := range res.Results {
		codes[r.User] = r.ErrorCode
	}
	mechanism := func(id int8) string { return fmt.Sprint("SCRAM-SHA-", 256*int(id)) }
	for _, d := range req.Deletions {
		c.add(codes[d.Name], "delete_credential", "user", d.Name, "mechanism", mechanism(d.Mechanism))
	}
	for _, u := range req.Upsertions {
		c.add(codes[u.Name], "set_credential", "user", u.Name, "mechanism", mechanism(u.Mechanism))
	}
}

func createToken(c *changes, _ *kmsg.CreateDelegationTokenRequest, res *kmsg.CreateDelegationTokenResponse) {
	c.add(res.ErrorCode, "create_token", "owner", res.PrincipalType+":"+res.PrincipalName, "expires_at_ms", res.ExpiryTimestamp)
}

func renewToken(c *changes, _ *kmsg.RenewDelegationTokenRequest, res *kmsg.RenewDelegationTokenResponse) {
	c.add(res.ErrorCode, "renew_token", "expires_at_ms", res.ExpiryTimestamp)
}

func expireToken(c *changes, _ *kmsg.ExpireDelegationTokenRequest, res *kmsg.ExpireDelegationTokenResponse) {
	c.add(res.ErrorCode, "expire_token", "expires_at_ms", res.ExpiryTimestamp)
}
