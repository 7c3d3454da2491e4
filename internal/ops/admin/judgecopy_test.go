package admin

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/security/acl"
)

func TestCopyThatGivesMoreAccessIsARisk(t *testing.T) {
	for _, c := range []struct {
		acls   []string // permission, user, pattern type and name
		isOpen bool
		want   string
	}{
		{},
		{isOpen: true},
		{acls: []string{"ALLOW ann LITERAL *"}},
		{acls: []string{"ALLOW ann LITERAL *", "DENY bob LITERAL pay"}, want: "A DENY for User:bob"},
		{acls: []string{"ALLOW ann LITERAL *", "DENY bob PREFIXED pa", "DENY bob LITERAL old-pay"}},
		{acls: []string{"ALLOW ann LITERAL pay", "ALLOW bob PREFIXED old-"}, want: "An ALLOW for User:bob"},
		{acls: []string{"ALLOW ann LITERAL pay", "ALLOW ann LITERAL old-pay"}},
		{acls: []string{"ALLOW ann LITERAL pay", "DENY bob LITERAL pay"}},
		{acls: []string{"ALLOW ann LITERAL pay"}, isOpen: true, want: "No ACL applies"},
	} {
		var entries []acl.Entry
		for _, line := range c.acls {
			f := strings.Fields(line)
			entries = append(entries, Binding{"TOPIC", f[3], f[2], "User:" + f[1], "*", "READ", f[0]}.Entry())
		}
		j := Judge{ReadSettings: func() NodeSettings { return NodeSettings{DeniesByDefault: !c.isOpen} }}
		risks := j.JudgeCopy(TopicACLs{"pay", entries}, TopicACLs{"old-pay", entries})
		if (len(risks) > 0) != (c.want != "") || !strings.Contains(fmt.Sprint(risks), c.want) {
			t.Errorf("%+v: got %v", c, risks)
		}
	}
}
