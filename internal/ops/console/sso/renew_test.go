package sso

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"golang.org/x/oauth2"
)

func TestRenewalRepeatsTheScopesOnlyForAProviderThatNeedsThem(t *testing.T) {
	const scopes = "openid api://weir/use"
	for needed, want := range map[string][]string{"": {"", ""}, scopes: {"", scopes, scopes}} {
		sent := make(chan string, 10)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sent <- r.FormValue("scope")
			w.Header().Set("Content-Type", "application/json")
			body := object{"access_token": "access"}
			isRenewal := r.FormValue("grant_type") == "refresh_token" && r.FormValue("refresh_token") == "refresh"
			if !isRenewal || r.FormValue("scope") != needed {
				w.WriteHeader(http.StatusBadRequest)
				body = object{"error": "invalid_request"}
			}
			if err := json.NewEncoder(w).Encode(body); err != nil {
				t.Error(err)
			}
		}))
		t.Cleanup(server.Close)
		p := &Provider{options: Options{Scopes: []string{"openid", "api://weir/use"}}, client: server.Client()}
		endpoint := oauth2.Endpoint{TokenURL: server.URL, AuthStyle: oauth2.AuthStyleInParams}
		for range 2 {
			token, err := p.renew(&endpoints{oauth: &oauth2.Config{Endpoint: endpoint}}, "refresh")
			check(t, err)
			if token.RefreshToken != "refresh" {
				t.Errorf("the refresh token became %q", token.RefreshToken)
			}
		}
		var got []string
		for len(sent) > 0 {
			got = append(got, <-sent)
		}
		if !slices.Equal(got, want) {
			t.Errorf("sent the scopes %q, want %q", got, want)
		}
	}
}
