package login

import (
	"bytes"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/common/security/jaas"
)

func TestToolsIgnoreWhatTheyCannotHonour(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); r.URL.Path == "/moved" {
			http.Redirect(w, r, "/token", http.StatusTemporaryRedirect)
		} else if id == "jo" && secret == "hunter2" {
			_, _ = w.Write([]byte(`{"access_token":"issued"}`))
		}
	}))
	defer provider.Close()
	const password, token = "\x00jo\x00hunter2", "Bearer issued"
	plain := func(text string) settings { return settings{"sasl.mechanism": "PLAIN", jaasKey: text} }
	bearer := func(more settings) settings {
		s := settings{"sasl.mechanism": "OAUTHBEARER", endpointKey: provider.URL, clientIDKey: "jo", clientSecretKey: "hunter2"}
		s[jaasKey] = oauthLine
		maps.Copy(s, more)
		return s
	}
	for _, c := range []struct {
		settings settings
		want     string
		warning  string
	}{
		{plain(plainLine + `username=jo password=hunter2; /* password=old */`), password, ""},
		{plain(oauthLine + `username=jo password=hunter2`), password, ""},
		{plain(plainLine + `username=jo password="hunter\2";`), password, ""},
		{plain(`com.example.Module required username=jo password=hunter2;`), password, "cannot load Java classes"},
		{plain(`username=jo password=hunter2`), password, "name=value"},
		{plain(plainLine + `username=jo password=hunter2==;`), password + "==", "name=value"},
		{bearer(settings{loginHandlerKey: "com.example.Handler"}), token, "com.example.Handler"},
		{bearer(settings{loginHandlerKey: kafkaSecurity + unsecuredLogin, jaasKey: oauthLine + "unsecuredLoginStringClaim_sub=x"}), token, ""},
		{bearer(settings{retrieverKey: kafkaSecurity + fileRetriever}), token, retrieverKey},
		{bearer(settings{"sasl.login.refresh.window.factor": "most"}), token, "window.factor"},
		{bearer(settings{assertionFileKey: "/missing"}), token, "/missing"},
		{bearer(settings{assertionFileKey: writeFile(t, "signed")}), token, "a client secret is set"},
		{bearer(settings{endpointKey: provider.URL + "/moved"}), token, ""},
		{bearer(settings{jaasKey: ""}), token, "no section KafkaClient"},
		{bearer(settings{endpointKey: "", jaasKey: "unsecuredLoginStringClaim_sub=x unsecuredLoginNumberClaim_exp=1"}), "Bearer ey", "iat and"},
	} {
		var log bytes.Buffer
		env := newEnvironment(settings{jaas.FileProperty: writeFile(t, "KafkaServer { "+plainLine+"; };")})
		env.Logger = slog.New(slog.NewTextHandler(&log, nil))
		client, err := Client(c.settings, env)
		var first []byte
		if err == nil {
			_, first, err = client.Authenticate(t.Context(), "node:9092")
		}
		if !strings.Contains(string(first), c.want) {
			t.Errorf("%v: %q, %v", c.settings, first, err)
		}
		if text := log.String(); !strings.Contains(text, c.warning) || (text == "") != (c.warning == "") || strings.Contains(text, "hunter") {
			t.Errorf("%v: logged %q, want %q", c.settings, text, c.warning)
		}
	}
	if _, err := Client(bearer(nil), newEnvironment(settings{allowedURLs: "file:///other"})); err == nil {
		t.Error("the list of allowed URLs was ignored")
	}
}
