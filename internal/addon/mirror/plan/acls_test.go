package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// parseACLs takes entries such as "allow app topic shop.+", where a trailing + marks a prefix.
func parseACLs(t *testing.T, texts []string) (out []acl.Entry) {
	for i, text := range texts {
		f := strings.Fields(text)
		e := acl.Entry{ID: uuid.UUID{0: 1, 15: byte(i)}, Principal: "User:" + f[1], Host: "*", Operation: kmsg.ACLOperationRead}
		if e.Permission.UnmarshalText([]byte(f[0])) != nil || e.ResourceType.UnmarshalText([]byte(f[2])) != nil {
			t.Fatal(text)
		}
		if strings.Contains(f[1], ":") {
			e.Principal = f[1]
		}
		name, prefixed := strings.CutSuffix(f[3], "+")
		if e.ResourceName, e.Pattern = name, kmsg.ACLResourcePatternTypeLiteral; prefixed {
			e.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		out = append(out, e)
	}
	return out
}

// shopImage has the mirror shop.orders, the local topics shop.local and payroll, and an internal topic.
func shopImage(t *testing.T, state mirror.State, acls []acl.Entry, more ...mirror.Edit) *image.Image {
	var all []records.Versioned
	for i, name := range []string{"shop.orders", "shop.local", "payroll", "__consumer_offsets"} {
		all = append(all, records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: uuid.UUID{0: 2, 15: byte(i)}}})
	}
	m := mirror.Topic{ID: uuid.UUID{0: 2}, Link: "dr", State: state, Counter: 1}
	if state.HasCuts() {
		m.Cuts = []mirror.Cut{{}}
	}
	for _, e := range slices.Concat(m.Edits(), (&mirror.Link{Name: "dr", Counter: 1}).Edits(), more) {
		all = append(all, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, e.Key, e.Value))
	}
	for _, e := range acls {
		all = append(all, image.ACLRecord(e))
	}
	d := image.NewDelta(image.New())
	for _, r := range all {
		if err := d.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return d.Image()
}

// shopClients has one group that only the link uses, and one for each way to belong to this cluster.
var shopClients = Local{
	Groups: []LocalGroup{
		{Name: "own.reader", Topics: []string{"shop.orders"}}, {Name: "own.busy", InUse: true, Topics: []string{"shop.orders"}},
		{Name: "own.mixed", Topics: []string{"shop.orders", "payroll"}}, {Name: "own.payroll", Topics: []string{"payroll"}},
		{Name: "copied", Topics: []string{"shop.orders"}},
	},
	TransactionalIDs: []string{"own.tx"},
	Copied:           map[string]Committed{"copied": {}, "own.busy": {}, "own.mixed": {}},
}

func aclLink(t *testing.T, principals string) *mirror.Link {
	l := &mirror.Link{Name: "dr", Counter: 1, Topics: "shop.*", ACLs: principals}
	if err := l.Compile(); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestCompareACLs(t *testing.T) {
	type list = []string
	for name, c := range map[string]struct {
		principals, second string // of this link, and of another
		ended, deleted     bool   // shop.local and payroll were mirrors; shop.gone was one
		open, unlisted     bool
		source, here, want list
		skipped            int
	}{
		"selected principals, and the denials that limit them": {
			source: list{"allow app topic shop.orders", "allow app group g+", "allow app transactional_id tx", "allow other topic shop.orders",
				"allow app cluster kafka-cluster", "deny * group g1", "deny other group g2", "allow * group g3"},
			want: list{"+deny app g1", "+allow app shop.orders", "+allow app g", "+allow app tx"}, skipped: 1,
		},
		"a denial for everyone reaches only the principals that it limits": {
			principals: "User:[abc]",
			source: list{"deny * topic *", "deny * group g+", "deny * group h", "deny * transactional_id t",
				"allow a topic shop.orders", "allow b group g1", "allow c group h+", "allow c transactional_id tx"},
			want: list{"+deny a *", "+deny b g", "+deny c h", "+allow a shop.orders", "+allow b g1", "+allow c h", "+allow c tx"},
		},
		"a denial for everyone is lifted": {
			source: list{"allow app group g"}, here: list{"allow app group g", "deny app group g+"}, want: list{"-deny app g"},
		},
		"no grant on a local group or transactional id": {
			source: list{"allow app group *", "allow app group own+", "allow app group own.busy", "allow app group own.mixed",
				"allow app group own.reader", "allow app group copied", "allow app transactional_id own+", "allow app transactional_id own"},
			want: list{"+allow app copied", "+allow app own"}, skipped: 6,
		},
		"ACLs that guard local groups and transactional ids stay": {
			here: list{"allow app group own.payroll", "deny app group own.payroll", "deny app group *", "deny app transactional_id own.tx"}, skipped: 1,
		},
		"a grant on a group that reads mirrors is revoked": {here: list{"allow app group own.busy"}, want: list{"-allow app own.busy"}},
		"without a listing, groups get only denials": {
			unlisted: true, source: list{"allow app group a", "deny app group b", "allow app topic shop.orders"}, here: list{"deny app group c"},
			want: list{"+deny app b", "+allow app shop.orders"}, skipped: 2,
		},
		"a topic that the link does not select": {
			source: list{"allow app topic billing", "allow app topic shop.new"}, here: list{"deny app topic secrets"},
			want: list{"+allow app shop.new"}, skipped: 1,
		},
		"two links do not undo each other": {
			second: "User:.*", source: list{"allow app topic shop.orders", "allow app group copied", "allow app transactional_id mine"},
			here: list{"deny app transactional_id theirs"}, want: list{"+allow app shop.orders", "+allow app copied"}, skipped: 2,
		},
		"a grant to all needs the denials of others": {
			principals: `User:\*`, source: list{"allow * group g", "deny other group g", "deny other group h"}, want: list{"+deny other g", "+allow * g"},
		},
		"no grant on a local topic": {
			source: list{"allow app topic payroll", "allow app topic shop.+", "allow app topic *", "allow app topic shop.o+", "allow app topic __+"},
			want:   list{"+allow app shop.o"}, skipped: 4,
		},
		"a grant stays when a local topic appears under it": {source: list{"allow app topic shop.+"}, here: list{"allow app topic shop.+"}},
		"removals": {
			source: list{"deny app group new", "allow app group new+"},
			here:   list{"allow app topic shop.+", "deny app topic shop.orders", "allow other topic shop.orders", "allow app cluster kafka-cluster"},
			want:   list{"+deny app new", "-allow app shop.", "+allow app new", "-deny app shop.orders"},
		},
		"ACLs that guard local topics stay": {
			here: list{"allow app topic payroll", "deny app topic pay+", "deny app topic shop.+"}, skipped: 1,
		},
		"the source no longer controls what has moved": {
			ended: true, skipped: 5,
			source: list{"allow app topic shop.local", "deny app topic shop.local", "deny app group own.mixed", "deny app transactional_id own.tx"},
			here:   list{"allow app topic payroll", "allow app group own.payroll", "allow app group own.mixed"},
		},
		"a revoked prefix stays only for what has moved": {
			ended: true, here: list{"allow app topic shop.+", "allow app topic *", "allow app topic payroll", "allow app group own.+"},
			want: list{"+allow app shop.local", "+allow app own.mixed", "+allow app own.payroll", "-allow app *", "-allow app shop.", "-allow app own."},
		},
		"a denial is narrowed to what has not moved": {
			ended: true, source: list{"deny app topic shop.+", "allow app topic shop.new"},
			want: list{"+deny app shop.new", "+deny app shop.orders", "+allow app shop.new"}, skipped: 1,
		},
		"a name stays taken after its topic is deleted": {
			deleted: true, source: list{"deny app topic shop.gone"}, here: list{"allow app topic shop.gone"}, skipped: 1,
		},
		"the last ACL keeps a resource closed": {
			open: true, here: list{"allow app group g", "deny app group g"}, want: list{"-deny app g"}, skipped: 1,
		},
	} {
		if c.principals == "" {
			c.principals = "User:app"
		}
		link, edits := aclLink(t, c.principals), (&mirror.Link{Name: "second", Counter: 1, ACLs: c.second}).Edits()
		for i := byte(1); c.ended && i <= 2; i++ {
			m := mirror.Topic{ID: uuid.UUID{0: 2, 15: i}, Link: "dr", State: mirror.Ended, Counter: 1, Cuts: []mirror.Cut{{}}}
			edits = append(edits, m.Edits()...)
		}
		if c.deleted {
			link.ExcludeTopics = `\Qshop.gone\E`
		}
		img := shopImage(t, mirror.Mirroring, parseACLs(t, c.here), edits...)
		local := shopClients
		local.Listed, local.OpenWithoutACLs = !c.unlisted, c.open
		p := CompareACLs(img, link, parseACLs(t, c.source), local)
		var got list
		for i, step := range [][]acl.Entry{slices.Concat(p.KeepAllow, p.AddDeny), p.RemoveAllow, p.AddAllow, p.RemoveDeny} {
			for _, e := range step {
				got = append(got, fmt.Sprintf("%c%s %s %s", "+-"[i%2], strings.ToLower(e.Permission.String()), e.Principal[5:], e.ResourceName))
			}
		}
		if !slices.Equal(got, c.want) || len(p.Skipped) != c.skipped {
			t.Errorf("%s: got %q, want %q; skipped %q", name, got, c.want, p.Skipped)
		}
	}
}

func TestACLsAreCopiedOnlyWhileATopicIs(t *testing.T) {
	for state, want := range map[mirror.State]bool{mirror.Mirroring: true, mirror.Draining: true, mirror.Paused: false, mirror.Ended: false} {
		if got := CopiesACLs(shopImage(t, state, nil), aclLink(t, ".*")); got != want {
			t.Errorf("%s: got %v", state, got)
		}
	}
	if CopiesACLs(shopImage(t, mirror.Mirroring, nil), aclLink(t, "")) {
		t.Error("ACLs are copied by default")
	}
}

func TestDenialsThatMayLimitAGroupsMemberAreSelected(t *testing.T) {
	source := parseACLs(t, []string{
		"allow app topic a", "deny Group:guests topic a", "deny unrelated topic a",
		"allow Group:shop topic b", "deny member topic b", "deny Group:elsewhere topic c",
	})
	link := aclLink(t, "User:app|Group:shop")
	for hasGroups, want := range map[bool][]string{
		true: {"Group:guests", "User:app", "Group:shop", "User:member"}, false: {"User:app", "Group:shop"},
	} {
		var got []string
		for _, e := range new(ACLs).selectACLs(link, source, Local{HasUserGroups: hasGroups}) {
			got = append(got, e.Principal)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
