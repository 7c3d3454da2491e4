package console

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

// startSecured starts a node on which only admin has rights. alice has a password for every mechanism.
func startSecured(t *testing.T, more ...weirtest.Option) *weirtest.Cluster {
	const prefix, modules = "listener.name.client.", "org.apache.kafka.common.security."
	settings := []weirtest.Option{
		weirtest.Setting("listener.security.protocol.map", "CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"),
		weirtest.Setting("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"),
		weirtest.Setting(prefix+"plain.sasl.jaas.config", modules+`plain.PlainLoginModule required user_admin="admin-pw" user_alice="alice-pw";`),
		weirtest.Setting(prefix+"scram-sha-256.sasl.jaas.config", modules+"scram.ScramLoginModule required;"),
		weirtest.Setting(prefix+"scram-sha-512.sasl.jaas.config", modules+"scram.ScramLoginModule required;"),
		weirtest.Setting(prefix+"oauthbearer.sasl.jaas.config", modules+`oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";`),
		weirtest.Setting(prefix+"oauthbearer.sasl.server.callback.handler.class",
			modules+"oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("super.users", "User:admin;User:ANONYMOUS"),
	}
	cluster := weirtest.Start(t, append(settings, more...)...)
	kc, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.SASL(plain.Auth{User: "admin", Pass: "admin-pw"}.AsMechanism()))
	check(t, err)
	defer kc.Close()
	admin := kadm.NewClient(kc)
	for i, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: mechanism, Iterations: 4096, Password: "alice-pw"}})
		check(t, errors.Join(err, altered.Error()))
		for visible := false; !visible; {
			users, err := admin.DescribeUserSCRAMs(t.Context())
			check(t, err)
			visible = len(users["alice"].CredInfos) > i
		}
	}
	return cluster
}

func unsignedToken(subject string) string {
	encode := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	now := time.Now().Unix()
	claims := fmt.Sprintf(`{"sub":%q,"aud":"kafka","nickname":"nick","teams":["billing","<ops>"],"iat":%d,"exp":%d}`,
		subject, now-1, now+3600)
	return encode(`{"alg":"none"}`) + "." + encode(claims) + "."
}

func (v *visitor) signIn(mechanism, user, secret string) response {
	v.t.Helper()
	return v.send(signInPath, url.Values{"mechanism": {mechanism}, "user": {user}, "secret": {secret}, "next": {"/security/users"}})
}

func TestUsersHaveTheirOwnRights(t *testing.T) {
	t.Parallel()
	o, transport := overTLS(t)
	s, log := startServer(t, o, startSecured(t).Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	admin, alice := newVisitor(t, s), newVisitor(t, s)
	admin.client.Transport, alice.client.Transport = transport, transport
	admin.send("/security/users", nil, "Host", "console.test").want(http.StatusUnauthorized, "Sign in", `value="/security/users"`)
	r := admin.signIn(plainMechanism, "admin", "admin-pw").want(http.StatusSeeOther)
	cookie := r.header.Get("Set-Cookie")
	if !strings.HasPrefix(cookie, "__Host-") || !strings.HasSuffix(cookie, "HttpOnly; Secure; SameSite=Lax") || r.header.Get("Location") != "/security/users" {
		t.Errorf("headers: %v", r.header)
	}
	token := unsignedToken("alice")
	for mechanism, secret := range map[string]string{plainMechanism: "alice-pw", scramSHA256: "alice-pw", scramSHA512: "alice-pw", oauthBearer: token} {
		admin.send("/security/users", nil).want(http.StatusOK, "4,096 iterations")
		alice.signIn(mechanism, "alice", secret).want(http.StatusSeeOther)
		alice.send("/security/users", nil).want(http.StatusOK, "needs the right DESCRIBE on the cluster", ">alice<")
	}
	alice.await("/mirrors/links", "This needs the right DESCRIBE_CONFIGS on the cluster")
	admin.send(web.SignOutPath, url.Values{}).want(http.StatusSeeOther)
	oldCookie, _, _ := strings.Cut(cookie, ";")
	admin.send("/security/users", nil, "Cookie", oldCookie).want(http.StatusUnauthorized)
	if text := log.String(); strings.Contains(text, "-pw") || strings.Contains(text, token) || !strings.Contains(text, "principal=alice") {
		t.Errorf("log: %s", text)
	}
}

func TestFailedSignIns(t *testing.T) {
	t.Parallel()
	s, log := startServer(t, Options{}, startSecured(t).Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	v := newVisitor(t, s)
	if r := v.signIn(plainMechanism, "alice", "wrong-pw").want(http.StatusUnauthorized, "did not accept"); strings.Contains(r.body, "wrong-pw") {
		t.Error("the form repeats the password")
	}
	v.signIn(oauthBearer, "", "not.a.token").want(http.StatusUnauthorized, "did not accept")
	v.signIn("GSSAPI", "alice", "alice-pw").want(http.StatusBadRequest)
	v.signIn(plainMechanism, "admin\x00alice", "alice-pw").want(http.StatusBadRequest)
	v.signIn(plainMechanism, "alice", "").want(http.StatusBadRequest)
	v.signIn(plainMechanism, "alice", strings.Repeat("x", maxSignInBytes)).want(http.StatusBadRequest, "too large")
	for range freeAttempts { // with a later time, so that the wait outlasts a slow test
		s.throttle.begin(newAttemptKey("127.0.0.1", "alice"), time.Now().Add(10*time.Minute))
	}
	v.signIn(plainMechanism, "alice", "alice-pw").want(http.StatusTooManyRequests, "Too many failed attempts")
	v.send("/", nil).want(http.StatusUnauthorized)
	v.signIn(plainMechanism, "admin", "admin-pw").want(http.StatusSeeOther)
	if text := log.String(); strings.Count(text, "sign-in failed") != 2 || strings.Contains(text, "-pw") {
		t.Errorf("log: %s", text)
	}
}

func TestThrottleBacksOffAndForgets(t *testing.T) {
	th, key, now := newThrottle(), newAttemptKey("a", "alice"), time.Now()
	var waits []time.Duration
	for range freeAttempts + 7 {
		wait := th.begin(key, now)
		if waits = append(waits, wait); wait > 0 {
			now = now.Add(wait)
			th.begin(key, now)
		}
	}
	if got := fmt.Sprint(waits); got != "[0s 0s 0s 0s 0s 2s 4s 8s 16s 32s 1m0s 1m0s]" {
		t.Errorf("waits %s", got)
	}
	if th.begin(newAttemptKey("b", "alice"), now.Add(attemptMemory+time.Second)) != 0 || len(th.byKey) != 1 {
		t.Errorf("another address waits, or old attempts are kept: %d", len(th.byKey))
	}
}

func newTestIdentity(user string) *web.Identity {
	return web.NewIdentity(web.Access{Principal: user, Bootstrap: noCluster}, slog.New(slog.DiscardHandler))
}

func isClosed(id *web.Identity) bool {
	synctest.Wait()
	return errors.Is(id.Go(func(context.Context, *client.Client) {}), web.ErrClosed)
}

func TestSessionsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newSessions()
		defer all.close()
		idle, busy := newTestIdentity("idle"), newTestIdentity("busy")
		idleCookie, err := all.add(idle, nil)
		check(t, err)
		busyCookie, err := all.add(busy, nil)
		check(t, err)
		const step = sessionIdleTimeout - time.Minute
		for elapsed := step; elapsed < sessionLifetime; elapsed += step {
			time.Sleep(step)
			if all.use(busyCookie) != busy || isClosed(idle) != (elapsed > sessionIdleTimeout) {
				t.Fatalf("after %s the busy session has ended, or the idle one is in the wrong state", elapsed)
			}
		}
		time.Sleep(step)
		if !isClosed(busy) || all.use(busyCookie) != nil || all.use(idleCookie) != nil {
			t.Error("a session has outlived its limit")
		}
	})
}

func TestExpiredSessionFinishesItsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, id := newSessions(), newTestIdentity("alice")
		defer all.close()
		cookie, err := all.add(id, nil)
		check(t, err)
		finish := make(chan struct{})
		check(t, id.Go(func(_ context.Context, c *client.Client) {
			c.Close() // or it would dial to refresh its metadata
			<-finish
		}))
		time.Sleep(sessionIdleTimeout + time.Minute)
		if all.use(cookie) != nil || isClosed(id) {
			t.Error("the cookie still works, or the work was cancelled")
		}
		close(finish)
		if time.Sleep(2 * time.Minute); !isClosed(id) {
			t.Error("the session has outlived its work")
		}
	})
}

func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newSessions()
		defer all.close()
		add := func(user string) (*web.Identity, error) {
			time.Sleep(time.Second)
			id := newTestIdentity(user)
			_, err := all.add(id, nil)
			return id, err
		}
		first, err := add("alice")
		check(t, err)
		for range maxSessionsPerUser {
			_, err := add("alice")
			check(t, err)
		}
		if !isClosed(first) {
			t.Error("the user's oldest session is still open")
		}
		for i := range maxSessions - maxSessionsPerUser {
			_, err := add(fmt.Sprint(i))
			check(t, err)
		}
		if _, err := add("one more"); !errors.Is(err, errTooManySessions) {
			t.Errorf("got %v", err)
		}
	})
}

func TestEvictionSparesWorkingSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newSessions()
		defer all.close()
		var cookies []string
		for i := range maxSessionsPerUser + 1 {
			id := web.NewIdentity(web.Access{Principal: "alice", Bootstrap: "unused.invalid:9092"}, slog.New(slog.DiscardHandler))
			if i == 0 {
				check(t, id.Go(func(ctx context.Context, _ *client.Client) { <-ctx.Done() }))
			}
			cookie, err := all.add(id, nil)
			check(t, err)
			cookies = append(cookies, cookie)
			time.Sleep(time.Second)
		}
		if all.use(cookies[0]) == nil || all.use(cookies[1]) != nil {
			t.Error("the oldest session without work was not the one that ended")
		}
	})
}

func TestOpaqueTokensHaveDistinctNames(t *testing.T) {
	if a, b := tokenSubject("first"), tokenSubject("second"); a == b || strings.Contains(a, "first") {
		t.Errorf("names %q and %q", a, b)
	}
}

func FuzzTokenSubject(f *testing.F) {
	f.Add(unsignedToken("alice"))
	f.Fuzz(func(t *testing.T, token string) {
		if subject := tokenSubject(token); subject == "" || len(subject) > maxUserBytes {
			t.Errorf("subject %q", subject)
		}
	})
}
