package sso

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestIDTokenThatBrokersMightAcceptIsNoHint(t *testing.T) {
	for claims, want := range map[string]string{
		`{"aud":"kafka"}`: "id", `{"aud":["kafka",{}]}`: "id",
		`{"aud":"weir"}`: "", `{"aud":["kafka","weir"]}`: "", `{}`: "",
	} {
		access := "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "."
		if got := chooseHint("id", []string{"weir"}, access); got != want {
			t.Errorf("%s: got %q, want %q", claims, got, want)
		}
	}
}

func TestOnlyTheBrowserThatSignedOutGetsItsHintOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Provider{options: Options{ClientID: "weir"}}
		p.discovered.Store(&endpoints{signOutURL: "https://127.0.0.1/logout?p=1"})
		const plain = "https://127.0.0.1/logout?client_id=weir&logout_uri=home&p=1"
		expect := func(b Browser, want string) {
			t.Helper()
			if got := p.EndSession(b, "home"); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		own, g := Browser{Cookie: "own"}, &Grant{hint: "id"}
		p.NoteSignOut(own, g)
		p.NoteSignOut(Browser{}, g)
		expect(Browser{Cookie: "other"}, plain)
		expect(Browser{}, plain)
		expect(own, strings.Replace(plain, "&", "&id_token_hint=id&", 1))
		expect(own, plain)
		p.NoteSignOut(own, g)
		time.Sleep(hintLifetime + time.Second)
		expect(own, plain)
		for i := range 2 * maxHints {
			p.NoteSignOut(Browser{Cookie: fmt.Sprint(i)}, g)
		}
		if len(p.hints.byBrowser) != maxHints {
			t.Errorf("%d hints are kept", len(p.hints.byBrowser))
		}
	})
}
