package wire

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func quotaCases() []testCase {
	return []testCase{
		{name: "quota-filters", run: quotaFilters},
		{name: "quota-invalid", run: quotaInvalid},
		{name: "quota-not-finite", run: quotaNotFinite, differs: "an infinite percentage stays valid, as in Kafka 4.3.1"},
	}
}

// quotaEntry takes an entity such as "user=a,client-id", where a type alone is its default, and changes such as "key=1" or "-key".
func quotaEntry(entity string, changes ...string) kmsg.AlterClientQuotasRequestEntry {
	var e kmsg.AlterClientQuotasRequestEntry
	for part := range strings.FieldsFuncSeq(entity, func(r rune) bool { return r == ',' }) {
		kind, name, named := strings.Cut(part, "=")
		e.Entity = append(e.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind})
		if named {
			e.Entity[len(e.Entity)-1].Name = &name
		}
	}
	for _, c := range changes {
		key, text, _ := strings.Cut(c, "=")
		value, _ := strconv.ParseFloat(text, 64)
		key, remove := strings.CutPrefix(key, "-")
		e.Ops = append(e.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value, Remove: remove})
	}
	return e
}

func alterQuotas(entries ...kmsg.AlterClientQuotasRequestEntry) *kmsg.AlterClientQuotasRequest {
	return &kmsg.AlterClientQuotasRequest{Entries: entries}
}

// describeQuotas takes components: "user=a" for a name, "user" for the default, "user*" for any.
func describeQuotas(strict bool, components ...string) *kmsg.DescribeClientQuotasRequest {
	req := &kmsg.DescribeClientQuotasRequest{Strict: strict}
	for _, text := range components {
		c := kmsg.DescribeClientQuotasRequestComponent{EntityType: text, MatchType: 1}
		if kind, name, ok := strings.Cut(text, "="); ok {
			c.EntityType, c.MatchType, c.Match = kind, 0, &name
		} else if kind, ok := strings.CutSuffix(text, "*"); ok {
			c.EntityType, c.MatchType = kind, 2
		}
		req.Components = append(req.Components, c)
	}
	return req
}

// changeQuotas writes down one line for each entity of the response. Kafka lists them in hash order.
func (s *session) changeQuotas(what string, req *kmsg.AlterClientQuotasRequest, version int16) {
	s.Helper()
	var lines []string
	for _, e := range s.ask(req, version).(*kmsg.AlterClientQuotasResponse).Entries {
		var parts []string
		for _, p := range e.Entity {
			parts = append(parts, p.Type+"="+str(p.Name))
		}
		slices.Sort(parts)
		lines = append(lines, fmt.Sprintf("\n  %v %d %q", parts, e.ErrorCode, str(e.ErrorMessage)))
	}
	slices.Sort(lines)
	s.note("> alter: %s%s", what, strings.Join(lines, ""))
}

func (s *session) listQuotas(strict bool, components ...string) {
	s.Helper()
	res := s.ask(describeQuotas(strict, components...), 1).(*kmsg.DescribeClientQuotasResponse)
	var lines []string
	for _, e := range res.Entries {
		var parts, values []string
		for _, p := range e.Entity {
			parts = append(parts, p.Type+"="+str(p.Name))
		}
		for _, v := range e.Values {
			values = append(values, fmt.Sprint(v.Key, "=", v.Value))
		}
		slices.Sort(values)
		lines = append(lines, fmt.Sprintf("\n  %v %v", parts, values))
	}
	slices.SortFunc(lines, cmp.Compare)
	s.note("> describe %v strict=%t: %d %q%s", components, strict, res.ErrorCode, str(res.ErrorMessage), strings.Join(lines, ""))
}

// clearQuotas leaves nothing behind that could throttle other cases.
func (s *session) clearQuotas() {
	req := alterQuotas()
	s.awaitApplied()
	for _, e := range s.ask(describeQuotas(false), 1).(*kmsg.DescribeClientQuotasResponse).Entries {
		var entry kmsg.AlterClientQuotasRequestEntry
		for _, p := range e.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: p.Type, Name: p.Name})
		}
		for _, v := range e.Values {
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: v.Key, Remove: true})
		}
		req.Entries = append(req.Entries, entry)
	}
	s.ask(req, 1)
	s.awaitApplied()
	s.listQuotas(false)
}

func quotaFilters(s *session) {
	defer s.clearQuotas()
	const rate = "producer_byte_rate=1e9"
	s.changeQuotas("every kind of entity", alterQuotas(
		quotaEntry("user=a", rate, "consumer_byte_rate=2", "request_percentage=0.5", "controller_mutation_rate=1.5"),
		quotaEntry("user", rate), quotaEntry("client-id=c", rate), quotaEntry("client-id", rate), quotaEntry("user=a,client-id=c", rate),
		quotaEntry("client-id,user=a", rate), quotaEntry("user,client-id=c", rate), quotaEntry("user,client-id", rate),
		quotaEntry("user=<default>", rate), quotaEntry("ip=10.0.0.1", "connection_creation_rate=5"),
		quotaEntry("ip", "connection_creation_rate=100000")), 1)
	dry := alterQuotas(quotaEntry("user=dry", rate), quotaEntry("user=wrong", "x=1"))
	dry.ValidateOnly = true
	s.changeQuotas("validate only", dry, 0)
	s.awaitApplied()
	for _, filter := range []string{
		"", "user=a", "user", "user*", "client-id=c", "user=a client-id", "client-id* user*", "ip*", "ip", "ip=10.0.0.1", "user=nobody", "user=",
	} {
		s.listQuotas(false, strings.Fields(filter)...)
		s.listQuotas(true, strings.Fields(filter)...)
	}
	s.c = s.dialTo(s.node.ctl)
	s.changeQuotas("on the controller", alterQuotas(quotaEntry("user=a", "-producer_byte_rate", "consumer_byte_rate=3")), 1)
	s.c = s.dial()
	s.awaitApplied()
	s.listQuotas(true, "user=a")
}

func quotaInvalid(s *session) {
	defer s.clearQuotas()
	for _, text := range []string{
		" producer_byte_rate=1", "x=y producer_byte_rate=1", "=y producer_byte_rate=1", "user= producer_byte_rate=1",
		"client-id= producer_byte_rate=1", "user=a,user=b producer_byte_rate=1", "user=a,ip=10.0.0.1 producer_byte_rate=1",
		"client-id,ip connection_creation_rate=1", "user=a,x=y producer_byte_rate=1", "ip= connection_creation_rate=1",
		"ip=a/b connection_creation_rate=1", "ip=2001:db8::1 connection_creation_rate=1", "ip=[2001:db8::2] connection_creation_rate=1",
		"ip=10.0.0.1 producer_byte_rate=1", "ip=10.0.0.1 connection_creation_rate=1.5", "ip=10.0.0.1 connection_creation_rate=3e9",
		"user=c connection_creation_rate=1", "user=c x=1", "user=c -x", "user=c", "user=c producer_byte_rate=0", "user=c producer_byte_rate=-1",
		"user=c producer_byte_rate=1.5", "user=c producer_byte_rate=1e19", "user=c request_percentage=0", "user=d producer_byte_rate=1.0000001",
		"user=e producer_byte_rate=0.0000001", "user=f producer_byte_rate=1.9999999", "user=g producer_byte_rate=1 producer_byte_rate=2",
		"user=h producer_byte_rate=1 consumer_byte_rate=-1", "user=i producer_byte_rate=1 -producer_byte_rate", "user=j x=-1",
	} {
		words := strings.Split(text, " ")
		s.changeQuotas(text, alterQuotas(quotaEntry(words[0], words[1:]...)), 1)
	}
	s.changeQuotas("an entity twice", alterQuotas(
		quotaEntry("user=twice,client-id=c", "producer_byte_rate=1"), quotaEntry("client-id=c,user=twice", "consumer_byte_rate=2")), 1)
	s.do("nothing", alterQuotas(), 1)
	s.awaitApplied()
	s.listQuotas(false)
	for _, filter := range []string{"x=y", "=y", "user=a user=b", "ip* user*", "ip* client-id*", "x=y ip* user*"} {
		s.do(filter, describeQuotas(false, strings.Fields(filter)...), 1)
	}
	for _, c := range []kmsg.DescribeClientQuotasRequestComponent{
		{EntityType: "user", MatchType: 0}, {EntityType: "user", MatchType: 1, Match: ptr("a")},
		{EntityType: "user", MatchType: 2, Match: ptr("a")}, {EntityType: "user", MatchType: 3},
	} {
		req := &kmsg.DescribeClientQuotasRequest{Components: []kmsg.DescribeClientQuotasRequestComponent{c}}
		s.do(fmt.Sprintf("match type %d with %s", c.MatchType, str(c.Match)), req, 0)
	}
}

func quotaNotFinite(s *session) {
	defer s.clearQuotas()
	for _, change := range []string{"request_percentage=NaN", "request_percentage=-Inf", "producer_byte_rate=Inf", "request_percentage=Inf"} {
		req := alterQuotas(quotaEntry("user=c", change))
		req.ValidateOnly = true
		s.changeQuotas(change, req, 1)
	}
}
