package console

import (
	"context"
	"errors"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/web"
	"weir/weirtest"
)

// revocation is a console at which alice, a super user, has signed in.
type revocation struct {
	*visitor
	server  *Server
	cluster *weirtest.Cluster
	admin   *kadm.Client
}

func newRevocation(t *testing.T) revocation {
	t.Parallel()
	cluster := startSecured(t, weirtest.Setting("super.users", "User:admin;User:alice;User:ANONYMOUS"))
	login := plain.Auth{User: "admin", Pass: "admin-pw"}.AsMechanism()
	kc, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.SASL(login))
	check(t, err)
	t.Cleanup(kc.Close)
	s, _ := startServer(t, Options{}, cluster.Bootstrap(), "security.protocol=SASL_PLAINTEXT")
	r := revocation{newVisitor(t, s), s, cluster, kadm.NewClient(kc)}
	_, err = r.admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	check(t, err)
	r.signIn(scramSHA512, "alice", "alice-pw").want(http.StatusSeeOther)
	r.await("/topics", "orders")
	return r
}

// setPassword returns once the broker has the new password. Brokers close no connection for it.
func (r revocation) setPassword() {
	password := kadm.UpsertSCRAM{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "new"}
	altered, err := r.admin.AlterUserSCRAMs(r.t.Context(), nil, []kadm.UpsertSCRAM{password})
	check(r.t, errors.Join(err, altered.Error()))
	login := scram.Auth{User: "alice", Pass: "new"}.AsSha512Mechanism()
	kc, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.Addrs()...), kgo.SASL(login))
	check(r.t, err)
	defer kc.Close()
	for kc.Ping(r.t.Context()) != nil {
	}
}

// previewChange returns the form that confirms a change.
func (v *visitor) previewChange(path string, form url.Values) url.Values {
	preview := v.send(v.send(path, form).want(http.StatusSeeOther).header.Get("Location"), nil).want(http.StatusOK)
	id := regexp.MustCompile(`name="id" value="([^"]*)"`).FindStringSubmatch(preview.body)[1]
	return url.Values{"id": {html.UnescapeString(id)}}
}

func (v *visitor) previewQuota() url.Values {
	return v.previewChange(web.QuotaPath, url.Values{"user": {"bob"}, "key": {"producer_byte_rate"}, "value": {"1MB"}})
}

func (r revocation) wantNoQuota() {
	r.t.Helper()
	quotas, err := r.admin.DescribeClientQuotas(r.t.Context(), false, nil)
	if err != nil || len(quotas) > 0 {
		r.t.Errorf("quotas %v, error %v", quotas, err)
	}
}

func (r revocation) identity() *web.Identity {
	r.server.sessions.mu.Lock()
	defer r.server.sessions.mu.Unlock()
	for _, s := range r.server.sessions.byKey {
		return s.identity
	}
	return nil
}

func TestNoChangeRunsAfterANewPassword(t *testing.T) {
	r := newRevocation(t)
	confirmation := r.previewQuota()
	r.setPassword()
	r.send(web.ChangePath, confirmation).want(http.StatusUnauthorized, "nothing was changed", "Sign in")
	r.wantNoQuota()
	r.send("/topics", nil).want(http.StatusUnauthorized, "Your session has ended.")
	r.signIn(scramSHA512, "alice", "new").want(http.StatusSeeOther)
	r.send(web.ChangePath, r.previewQuota()).want(http.StatusSeeOther)
}

func TestDeletedUserReturnsToTheSignInForm(t *testing.T) {
	r := newRevocation(t)
	deletion := []kadm.DeleteSCRAM{{User: "alice", Mechanism: kadm.ScramSha512}}
	altered, err := r.admin.AlterUserSCRAMs(t.Context(), deletion, nil)
	check(t, errors.Join(err, altered.Error()))
	r.await("/topics", "Your session has ended.")
}

func TestRefusedConnectionLeadsToTheSignInForm(t *testing.T) {
	r := newRevocation(t)
	c, err := r.identity().Open()
	check(t, err)
	defer c.Close()
	r.setPassword()
	if client.Library(c).Ping(t.Context()) == nil {
		t.Fatal("the old password was accepted")
	}
	r.send("/topics", nil).want(http.StatusUnauthorized, "Sign in")
}

func TestRevocationStopsStreamsAndBackgroundWork(t *testing.T) {
	r := newRevocation(t)
	id := r.identity()
	job, err := id.OpenForJob()
	check(t, err)
	defer job.Close()
	work := kadm.NewClient(client.Library(job))
	_, err = work.CreateTopic(t.Context(), 1, 1, nil, "before")
	check(t, err)
	cleanup := make(chan error, 1)
	check(t, id.Go(func(ctx context.Context, _ *client.Client) {
		<-ctx.Done()
		_, err := work.DeleteTopic(t.Context(), "orders")
		cleanup <- err
	}))
	address := r.base + "/records/follow/events?topic=orders"
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	check(t, err)
	req.Header.Set("Weir-Region", "1")
	stream, err := r.client.Do(req)
	check(t, err)
	defer func() { _ = stream.Body.Close() }()
	r.setPassword()
	giveUp := time.AfterFunc(30*time.Second, func() { _ = stream.Body.Close() })
	defer giveUp.Stop()
	events, err := io.ReadAll(stream.Body)
	check(t, err)
	if !strings.HasSuffix(string(events), "event: ended\ndata: \n\n") {
		t.Errorf("the stream ends with %s", events)
	}
	if err := <-cleanup; err == nil {
		t.Error("the work went on")
	}
	topics, err := r.admin.ListTopics(t.Context())
	if err != nil || !topics.Has("orders") {
		t.Errorf("the topic is gone: %v", err)
	}
}

func TestOutageKeepsTheSessionAndThePreview(t *testing.T) {
	r := newRevocation(t)
	confirmation := r.previewQuota()
	r.cluster.Node(1).Kill()
	r.send(web.ChangePath, confirmation).want(http.StatusServiceUnavailable, "Your login could not be checked")
	r.cluster.Node(1).Restart()
	r.wantNoQuota()
	result := r.send(web.ChangePath, confirmation).want(http.StatusSeeOther).header.Get("Location")
	r.send(result, nil).want(http.StatusOK, "The quota was set.")
}

func TestChangeAsksTheIdentityProvider(t *testing.T) {
	t.Parallel()
	s, provider := startWithSingleSignOn(t, Options{})
	provider.extraSeconds.Store(3600)
	v := newVisitor(t, s)
	v.send(v.beginSSO(), nil).want(http.StatusSeeOther)
	v.send(web.ChangePath, v.previewQuota()).want(http.StatusSeeOther)
	confirmation := v.previewQuota()
	provider.revoked.Store(true)
	v.send(web.ChangePath, confirmation).want(http.StatusUnauthorized, "nothing was changed")
}
