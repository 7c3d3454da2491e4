package config

import (
	"slices"
	"strings"
	"testing"
)

const withAuthorizer = keyAuthorizer + "=" + standardAuthorizer + "\n"

func TestAuthorizerSettings(t *testing.T) {
	s, warnings, err := Load("f", []byte(withAuthorizer+"super.users=User:a; User:CN=b,O=c ;\n"+
		"allow.everyone.if.no.acl.found=TRUE \nearly.start.listeners=a,B"), nil)
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	if !s.Authorizer() || !s.AllowIfNoACL() || !slices.Equal(s.SuperUsers(), []string{"User:a", "User:CN=b,O=c"}) {
		t.Error(s.Authorizer(), s.AllowIfNoACL(), s.SuperUsers())
	}
	if entry, _ := NewEffective(s, nil, nil).Describe(keySuperUsers); entry.Value != nil || !entry.Sensitive {
		t.Errorf("described as %+v", entry)
	}

	if s, _, err = Load("f", []byte("controller.listener.names=c"), nil); err != nil {
		t.Fatal(err)
	}
	if s.Authorizer() || s.AllowIfNoACL() || s.SuperUsers() != nil {
		t.Error("defaults:", s.Authorizer(), s.AllowIfNoACL(), s.SuperUsers())
	}
}

func TestAuthorizerMistakes(t *testing.T) {
	for text, want := range map[string]string{
		withAuthorizer + "super.users=admin":                  "TYPE:NAME",
		withAuthorizer + "super.users=User:a,User:b":          "semicolons",
		withAuthorizer + "allow.everyone.if.no.acl.found=yes": "counts as false",
		"super.users=User:a":                                  "no effect without " + keyAuthorizer,
		withAuthorizer[1:]:                                    "this looks like " + keyAuthorizer,
	} {
		_, warnings, err := Load("f", []byte(text), nil)
		got := ""
		if err != nil {
			got = err.Error()
		} else if len(warnings) == 1 {
			got = warnings[0].Message
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %v, %v; want %q", text, warnings, err, want)
		}
	}
}
