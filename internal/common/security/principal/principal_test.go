package principal

import "testing"

func TestParse(t *testing.T) {
	p, ok := Parse("User:CN=a:b")
	if !ok || p != User("CN=a:b") || p.String() != "User:CN=a:b" {
		t.Fatalf("got %v, %v", p, ok)
	}
	if p, ok := Parse("alice"); ok || p != (Principal{}) {
		t.Fatalf("a name without a type gave %v", p)
	}
}

func TestSameIgnoresTheLoginMethod(t *testing.T) {
	byToken := Principal{Type: UserType, Name: "alice", Token: true}
	if !byToken.Same(User("alice")) || byToken.Same(Principal{Type: "Group", Name: "alice"}) {
		t.Fatal("Same must compare type and name only")
	}
}
