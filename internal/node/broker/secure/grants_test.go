package secure

import (
	"context"
	"testing"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/scram"
	"weir/internal/node/metadata/image"
)

// follower gives a store its images, with one offset for each.
type follower struct {
	*testing.T
	store *credentials
	img   *image.Image
}

func newFollower(t *testing.T) *follower {
	return &follower{t, &credentials{images: &fixedImages{image: image.New()}}, image.New()}
}

func create(user string) records.Metadata {
	return &records.UserScramCredentialRecord{Name: user, Mechanism: image.ScramSHA256}
}

func remove(user string) records.Metadata {
	return &records.RemoveUserScramCredentialRecord{Name: user, Mechanism: image.ScramSHA256}
}

func (f *follower) apply(newDelta func(*image.Image) *image.Delta, changes ...records.Metadata) {
	f.Helper()
	d := newDelta(f.img)
	for _, r := range changes {
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			f.Fatal(err)
		}
	}
	if d.IsSnapshot() {
		d.FinishSnapshot()
	}
	f.img = d.Apply(image.Provenance{Offset: max(f.img.Provenance.Offset, 0) + 1})
	f.store.apply(f.img, d)
}

func (f *follower) logIn(user string) context.Context {
	f.Helper()
	c, ok := f.store.Credential(user, image.ScramSHA256)
	if !ok {
		f.Fatalf("%s is unknown", user)
	}
	return c.Grant
}

func TestUserThatIsCreatedAgainInOneImageIsRevoked(t *testing.T) {
	f := newFollower(t)
	f.apply(image.NewDelta, create("jo"))
	before := f.logIn("jo")
	f.apply(image.NewDelta, remove("jo"), create("jo"))
	if after := f.logIn("jo"); before.Err() == nil || after.Err() != nil {
		t.Errorf("the login before: %v; the login after: %v", before.Err(), after.Err())
	}
}

func TestSnapshotRevokesOnlyTheUsersThatItLacks(t *testing.T) {
	f := newFollower(t)
	f.apply(image.NewDelta, create("jo"), create("kim"))
	jo, kim := f.logIn("jo"), f.logIn("kim")
	f.apply(image.NewSnapshotDelta, create("kim"))
	if jo.Err() == nil || kim.Err() != nil || len(f.store.users) != 1 {
		t.Errorf("jo: %v; kim: %v; %d grants", jo.Err(), kim.Err(), len(f.store.users))
	}
}

func TestStartingControllerIgnoresPastDeletions(t *testing.T) {
	f := newFollower(t)
	f.store.local = &localCredentials{end: 4, users: map[credentialKey]scram.Credential{
		{"node", image.ScramSHA256}: {}, {"uncommitted", image.ScramSHA256}: {},
	}}
	node, uncommitted := f.logIn("node"), f.logIn("uncommitted")
	f.apply(image.NewSnapshotDelta, create("other"))
	f.apply(image.NewDelta, create("node"), remove("node"))
	f.apply(image.NewDelta, create("node"), remove("node"), create("node"))
	if node.Err() != nil || uncommitted.Err() == nil {
		t.Errorf("at the end of the log: node: %v; uncommitted: %v", node.Err(), uncommitted.Err())
	}
	f.apply(image.NewDelta, remove("node"))
	if node.Err() == nil {
		t.Error("a new deletion was ignored")
	}
}

func TestReplacedPasswordEndsAfterTheGracePeriod(t *testing.T) {
	f, now := newFollower(t), time.Now()
	set := func(user, key string) records.Metadata {
		return &records.UserScramCredentialRecord{Name: user, Mechanism: image.ScramSHA256, StoredKey: []byte(key)}
	}
	f.apply(image.NewDelta, set("jo", "old"), set("kim", "old"))
	old, kim := f.logIn("jo"), f.logIn("kim")
	f.apply(image.NewDelta, set("jo", "new"))
	renewed := f.logIn("jo")
	f.store.revokeEnded(now)
	f.store.revokeEnded(now.Add(replacedGrace - time.Second))
	if old.Err() != nil {
		t.Error("the old password got no grace")
	}
	f.store.revokeEnded(now.Add(replacedGrace))
	if old.Err() == nil || renewed.Err() != nil || kim.Err() != nil {
		t.Errorf("the old password: %v; the new one: %v; another user: %v", old.Err(), renewed.Err(), kim.Err())
	}
}

type namedMechanism struct {
	sasl.Mechanism
	name string
}

func (m namedMechanism) Name() string { return m.name }

func TestOnlyChangedMechanismsEnd(t *testing.T) {
	var o openListeners
	serve := func(login map[string]string, names ...string) map[string]context.Context {
		l := openListener{login: login}
		for _, name := range names {
			l.security.Mechanisms = append(l.security.Mechanisms, namedMechanism{name: name})
		}
		l.security.MechanismGrants = o.grantMechanisms(l)
		o.set(l)
		return l.security.MechanismGrants
	}
	const users, rules = "plain.sasl.jaas.config", "sasl.kerberos.principal.to.local.rules"
	before := serve(map[string]string{users: "jo kim", rules: "a"}, "PLAIN", "GSSAPI", "SCRAM-SHA-256", "SCRAM-SHA-512")
	after := serve(map[string]string{users: "jo", rules: "b"}, "PLAIN", "GSSAPI", "SCRAM-SHA-512")
	now := time.Now()
	o.revokeReplacedMechanisms(now)
	o.revokeReplacedMechanisms(now.Add(replacedGrace))
	for name, grant := range before {
		if hasEnded := grant.Err() != nil; hasEnded != (name != "SCRAM-SHA-512") {
			t.Errorf("the earlier logins with %s have ended: %t", name, hasEnded)
		}
	}
	for name, grant := range after {
		if grant.Err() != nil {
			t.Errorf("the later logins with %s have ended", name)
		}
	}
}
