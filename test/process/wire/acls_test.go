package wire

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func aclCases() []testCase {
	return []testCase{
		{name: "acl-filters", run: aclFilters},
		{name: "acl-invalid", run: aclInvalid},
		{name: "acl-many", run: aclMany, slow: true},
		{name: "acl-v0", run: aclV0, weirOnly: "4.x serves from v1"},
		{name: "security-denied", run: securityDenied},
		{name: "txn-offsets-denied", run: txnOffsetsDenied},
		{name: "api-versions-identity-sasl", run: apiVersionsIdentitySASL},
	}
}

// aclFilter reads "TYPE PATTERN NAME PRINCIPAL HOST OPERATION PERMISSION". Enums are numbers, - is null, and quotes are removed.
func aclFilter(text string) kmsg.DeleteACLsRequestFilter {
	w := strings.Split(text, " ")
	number := func(i int) int8 { n, _ := strconv.Atoi(w[i]); return int8(n) }
	nullable := func(i int) *string {
		if w[i] == "-" {
			return nil
		}
		return ptr(strings.Trim(w[i], "'"))
	}
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceType(number(0)), ResourcePatternType: kmsg.ACLResourcePatternType(number(1)), ResourceName: nullable(2),
		Principal: nullable(3), Host: nullable(4), Operation: kmsg.ACLOperation(number(5)), PermissionType: kmsg.ACLPermissionType(number(6)),
	}
}

const anyACL = "1 1 - - - 1 1"

func createACLs(acls ...string) *kmsg.CreateACLsRequest {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, text := range acls {
		f := aclFilter(text)
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: f.ResourceType, ResourcePatternType: f.ResourcePatternType, ResourceName: *f.ResourceName,
			Principal: *f.Principal, Host: *f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
		})
	}
	return req
}

func deleteACLs(filters ...string) *kmsg.DeleteACLsRequest {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, text := range filters {
		req.Filters = append(req.Filters, aclFilter(text))
	}
	return req
}

func describeACLs(filter string) *kmsg.DescribeACLsRequest {
	f := aclFilter(filter)
	return &kmsg.DescribeACLsRequest{
		ResourceType: f.ResourceType, ResourcePatternType: f.ResourcePatternType, ResourceName: f.ResourceName,
		Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
	}
}

func byText[T any](a, b T) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }

// listACLs writes down the ACLs of a filter, one resource a line.
func (s *session) listACLs(filter string, version int16) {
	s.Helper()
	res := s.ask(describeACLs(filter), version).(*kmsg.DescribeACLsResponse)
	s.note("> describe %s: %d %q", filter, res.ErrorCode, str(res.ErrorMessage))
	slices.SortFunc(res.Resources, byText)
	for _, r := range res.Resources {
		slices.SortFunc(r.ACLs, byText)
		line := fmt.Sprintf("  %s %s %s:", r.ResourceType, r.ResourcePatternType, r.ResourceName)
		for _, a := range r.ACLs {
			line += fmt.Sprintf(" (%s %s %s %s)", a.Principal, a.Host, a.Operation, a.PermissionType)
		}
		s.note("%s", line)
	}
}

func (s *session) removeACLs(what string, version int16, filters ...string) {
	s.Helper()
	res := s.ask(deleteACLs(filters...), version).(*kmsg.DeleteACLsResponse)
	for _, r := range res.Results {
		slices.SortFunc(r.MatchingACLs, func(a, b kmsg.DeleteACLsResponseResultMatchingACL) int {
			a.ErrorMessage, b.ErrorMessage = nil, nil
			return byText(a, b)
		})
	}
	s.show(what, res)
	s.awaitApplied()
}

func (s *session) clearACLs() {
	s.ask(deleteACLs(anyACL), 3)
	s.awaitApplied()
}

func aclFilters(s *session) {
	defer s.clearACLs()
	s.do("create, one of them twice", createACLs(
		"2 3 foo User:a * 3 3", "2 3 foo User:a * 3 3", "2 3 foo User:b 10.0.0.1 4 2", "2 4 fo User:a * 2 3", "2 3 * User:* * 8 3",
		"2 4 foo User:a * 3 3", "3 3 foo User:a * 3 3", "4 3 kafka-cluster User:a * 7 3", "7 3 User:b Group:g * 13 3"), 3)
	s.do("create again", createACLs("2 3 foo User:a * 3 3"), 1)
	s.awaitApplied()
	for _, filter := range []string{
		anyACL, "2 1 foo - - 1 1", "2 2 foo - - 1 1", "2 2 - - - 1 1", "2 3 - - - 1 1", "1 4 fo - - 1 1", "1 1 '' - - 1 1", "1 1 - User:* - 1 1",
		"1 1 - - * 1 2", "1 1 - - 10.0.0.1 1 1", "1 1 - - - 2 1", "1 1 - - - 8 1", "1 1 - '' - 1 1",
	} {
		s.listACLs(filter, 3)
	}
	s.removeACLs("filters that overlap, and one without a match", 3, "2 3 foo - - 1 1", "2 3 - User:b - 1 1", "5 1 - - - 1 1")
	s.removeACLs("by match", 1, "2 2 food - - 1 1")
	s.listACLs(anyACL, 1)
	s.c = s.dialTo(s.node.ctl)
	s.do("create on the controller", createACLs("5 3 x User:a * 4 3"), 3)
	s.awaitApplied()
	s.listACLs("5 1 - - - 1 1", 3)
	s.removeACLs("delete on the controller", 3, "5 1 - - - 1 1")
}

func aclInvalid(s *session) {
	defer s.clearACLs()
	for _, text := range []string{
		"0 3 t User:a * 3 3", "8 3 t User:a * 3 3", "2 0 t User:a * 3 3",
		"2 9 t User:a * 3 3", "2 3 t User:a * 0 3", "2 3 t User:a * 15 3", "2 3 t User:a * 16 3", "2 3 t User:a * 3 0",
		"2 3 t User:a * 3 4", "2 3 '' User:a * 3 3", "2 4 '' User:a * 3 3", "4 3 other User:a * 3 3", "4 3 '' User:a * 3 3",
		"4 4 kafka-cluster User:a * 3 3", "2 3 t a * 3 3", "2 3 t '' * 3 3", "2 3 t : '' 3 3", "2 4 * User:a no-host 3 3", "2 3 '' a * 3 3",
	} {
		s.try(text, createACLs(text, "3 3 valid User:a * 3 3"), 3)
	}
	s.awaitApplied()
	s.listACLs(anyACL, 3)
	for _, text := range []string{
		"0 1 - - - 1 1", "1 0 - - - 1 1", "1 1 - - - 0 1", "1 1 - - - 1 0", "8 1 - - - 1 1", "1 9 - - - 1 1", "1 1 - - - 16 1", "1 1 - - - 1 4",
	} {
		s.try(text, describeACLs(text), 3)
		s.try(text, deleteACLs(text, "5 1 - - - 1 1"), 3)
	}
	s.hiding("ErrorMessage") // Kafka has none
	for _, text := range []string{"1 3 t User:a * 3 3", "2 1 t User:a * 3 3", "2 2 t User:a * 3 3", "2 3 t User:a * 1 3",
		"2 3 t User:a * 3 1"} {
		s.do(text, createACLs(text, "3 3 never User:a * 3 3"), 3)
	}
	s.awaitApplied()
	s.listACLs("3 1 never - - 1 1", 3)
}

func aclMany(s *session) {
	create := func(from, to int) {
		var acls []string
		for i := from; i < to; i++ {
			acls = append(acls, fmt.Sprintf("2 3 t%d User:u%d * 3 3", i, i%2))
		}
		counts := map[string]int{}
		for _, r := range s.ask(createACLs(acls...), 3).(*kmsg.CreateACLsResponse).Results {
			counts[fmt.Sprint(r.ErrorCode, " ", str(r.ErrorMessage))]++
		}
		s.note("> create %d to %d: %v", from, to, counts)
	}
	remove := func(filters ...string) {
		for _, r := range s.ask(deleteACLs(filters...), 3).(*kmsg.DeleteACLsResponse).Results {
			s.note("> delete %v: %d %q, %d ACLs", filters, r.ErrorCode, str(r.ErrorMessage), len(r.MatchingACLs))
		}
		s.awaitApplied()
		s.note("  %d are left", len(s.ask(describeACLs(anyACL), 3).(*kmsg.DescribeACLsResponse).Resources))
	}
	create(0, 10001)
	for from := 0; from < 10002; from += 1667 { // Kafka is slow with more at once
		create(from, from+1667)
	}
	remove(anyACL)
	remove("1 1 - User:u0 - 1 1")
	remove(anyACL, anyACL)
}

// aclV0: version 0 has no pattern type, and sees only literal ACLs.
func aclV0(s *session) {
	defer s.clearACLs()
	s.do("literal", createACLs("2 0 old User:a * 3 3"), 0)
	s.do("prefixed", createACLs("2 4 old User:a * 3 3"), 1)
	s.listACLs("1 0 - - - 1 1", 0)
	s.removeACLs("all", 0, "1 0 - - - 1 1")
	s.listACLs(anyACL, 1)
}

func securityDenied(s *session) {
	s.hiding("ErrorMessage") // Kafka's describe the request's Java objects
	requests := func() {
		s.do("create", createACLs("5 3 x User:a * 4 3"), 3)
		s.do("describe", describeACLs("3 1 - - - 1 1"), 3)
		s.do("delete", deleteACLs("3 1 - - - 1 1"), 3)
		s.do("alter", alterQuotas(quotaEntry("user=denied", "-producer_byte_rate")), 1)
		s.do("describe", describeQuotas(false, "user=denied"), 1)
		s.do("alter", alterScram("-denied 1", "other 1 1"), 0)
		s.do("describe", describeScram("denied"), 0)
	}
	for _, operation := range []string{"9", "8", "7", "10", "11"} {
		s.login("admin").ask(createACLs("4 3 kafka-cluster User:alice * "+operation+" 3"), 3)
		s.awaitApplied()
		s.note("alice may do operation %s on the cluster", operation)
		s.login("alice")
		requests()
		s.login("admin").clearACLs()
	}
}
