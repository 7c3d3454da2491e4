package authorizer

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// imageGranting returns an image in which the users have CLUSTER_ACTION.
func imageGranting(t *testing.T, users ...string) *image.Image {
	t.Helper()
	recs := []records.Versioned{{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: 21}}}
	for i, user := range users {
		recs = append(recs, image.ACLRecord(acl.Entry{
			ID: uuid.UUID{1, byte(i)}, ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: acl.ClusterName, Pattern: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationClusterAction, Permission: kmsg.ACLPermissionTypeAllow,
		}))
	}
	d := image.NewDelta(image.New())
	for _, r := range recs {
		if err := d.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return d.Image()
}

func TestStoredACLsDecideOnlyTheQuorumsRequests(t *testing.T) {
	for name, c := range map[string]struct {
		stored                    *image.Image
		superUser                 string
		open, anonymous, admitted bool
	}{
		"granted":                     {stored: imageGranting(t, "node"), superUser: "root", admitted: true},
		"granted to another":          {stored: imageGranting(t, "other"), open: true},
		"no ACLs":                     {stored: imageGranting(t)},
		"no ACLs, open":               {stored: imageGranting(t), open: true, admitted: true},
		"no ACLs, open, super user":   {stored: imageGranting(t), superUser: "root", open: true},
		"empty":                       {stored: image.New()},
		"empty, no super user":        {stored: image.New(), open: true},
		"empty, another listener":     {stored: image.New(), superUser: "root", open: true, anonymous: true},
		"empty, login and super user": {stored: image.New(), superUser: "root", open: true},
		"empty, anonymous super user": {stored: image.New(), superUser: "ANONYMOUS", open: true, anonymous: true},
	} {
		var log strings.Builder
		a := newAuthorizer(c.open, new(false), &log)
		if clear(a.policy.SuperUsers); c.superUser != "" {
			a.policy.SuperUsers[principal.User(c.superUser)] = true
		}
		a.UseStored(c.stored, 5, c.anonymous)
		if got := a.AdmitsEarly(from("node")); got != c.admitted || strings.Contains(log.String(), "super.users") == got {
			t.Errorf("%s: admitted is %t, and the log has %q", name, got, &log)
		}
		if a.Permits(from("node"), kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster, acl.ClusterName) {
			t.Errorf("%s: other requests are permitted", name)
		}
	}
}

func TestEmptyLogAdmitsOnlyControllersWithoutALogin(t *testing.T) {
	for _, open := range []bool{false, true} {
		for _, anonymousPeers := range []bool{false, true} {
			a := newAuthorizer(open, new(false), new(strings.Builder))
			a.UseStored(image.New(), 0, anonymousPeers)
			if got := a.AdmitsEarly(from("ANONYMOUS")); got != (open && anonymousPeers) {
				t.Errorf("open %t, anonymous peers %t: admitted is %t", open, anonymousPeers, got)
			}
		}
	}
}

func TestStoredACLsGiveWayToNewerOnes(t *testing.T) {
	a, img := newAuthorizer(false, new(false), new(strings.Builder)), imageGranting(t)
	a.image = func() *image.Image { return img }
	a.UseStored(imageGranting(t, "node"), 5, false)
	for _, offset := range []int64{5, 3} {
		if img.Provenance.Offset = offset; a.AdmitsEarly(from("node")) != (offset == 3) {
			t.Errorf("wrong decision with an image at offset %d", offset)
		}
	}
	if a.MarkLoaded(); a.AdmitsEarly(from("node")) {
		t.Error("the stored ACLs count after the current ones are loaded")
	}
}

func TestOpenClusterAdmitsControllersThatLogInOnceNoLeaderAppears(t *testing.T) {
	for stored, want := range map[*image.Image]bool{imageGranting(t): true, imageGranting(t, "other"): false, image.New(): false} {
		a, now := newAuthorizer(true, new(false), new(strings.Builder)), clock.NewManual(time.Unix(0, 0))
		a.clock, a.policy.SuperUsers[principal.User("admin")] = now, true
		a.UseStored(stored, 5, false)
		atOnce := a.AdmitsEarly(from("node"))
		now.Advance(leaderlessFor)
		if later := a.AdmitsEarly(from("node")); atOnce || later != want {
			t.Errorf("admitted at once: %t; later: %t, want %t", atOnce, later, want)
		}
	}
}
