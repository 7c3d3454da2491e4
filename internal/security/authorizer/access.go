package broker

import (
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/escape"
	"weir/internal/base/loggers"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metrics"
	"weir/internal/security/acl"
	"weir/internal/security/principal"
)

const (
	auditBurst     = 200
	auditPerSecond = 20
	auditNameLimit = 300
)

// authorizer decides requests by the ACLs of the current image, and logs denials.
type authorizer struct {
	policy   acl.Policy
	image    func() *image.Image
	caughtUp func(offset int64, epoch int32) bool
	clock    clock.Clock
	logger   *slog.Logger
	limiter  *loggers.Limiter

	loaded  atomic.Bool
	denials atomic.Int64
}

// openAuthorizer does nothing without authorizer.class.name.
func (b *Broker) openAuthorizer() error {
	if !b.o.Static.Authorizer() {
		return nil
	}
	policy, err := readPolicy(b.o.Static)
	if err != nil {
		return err
	}
	b.authorizer = &authorizer{
		policy:   policy,
		image:    b.quorum.Images().Image,
		caughtUp: b.metalog.CaughtUp,
		clock:    b.clock,
		logger:   b.log(loggers.Authorizer),
		limiter:  loggers.NewLimiter(auditBurst, auditPerSecond),
	}
	b.quorum.Subscribe(b.authorizer)
	return nil
}

func readPolicy(s *config.Static) (acl.Policy, error) {
	policy := acl.Policy{SuperUsers: map[principal.Principal]bool{}, AllowIfNoACL: s.AllowIfNoACL()}
	for _, text := range s.SuperUsers() {
		p, ok := principal.Parse(text)
		if !ok {
			return acl.Policy{}, fmt.Errorf("super.users: %q is not TYPE:NAME, such as User:admin", text)
		}
		policy.SuperUsers[p] = true
	}
	return policy, nil
}

// Apply implements quorum.Subscriber. Without it, an election that comes before the first request would postpone readiness.
func (a *authorizer) Apply(*image.Image, *image.Delta) { a.checkLoaded() }

// checkLoaded reports whether the image has caught up once. Before that it shows the past, where a revoked ACL may still exist.
func (a *authorizer) checkLoaded() bool {
	if a.loaded.Load() {
		return true
	}
	at := a.image().Provenance
	if !a.caughtUp(at.Offset, at.Epoch) {
		return false
	}
	a.loaded.Store(true)
	return true
}

// Ready reports whether requests of who can be decided.
func (a *authorizer) Ready(who acl.Subject) bool {
	return a.checkLoaded() || a.policy.IsSuperUser(who.Principal)
}

// Permits decides without logging.
func (a *authorizer) Permits(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return a.Ready(who) && a.policy.Decide(a.image().ACLs(), who, op, kind, name) == acl.Allowed
}

// PermitsAny reports whether who may do op on some resource of a type.
func (a *authorizer) PermitsAny(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	return a.Ready(who) && a.policy.AllowsAny(a.image().ACLs(), who, op, kind)
}

// Allows decides, and logs a denial.
func (a *authorizer) Allows(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	reason := "the ACLs are not loaded yet, and until then only super.users are served"
	if a.Ready(who) {
		decision := a.policy.Decide(a.image().ACLs(), who, op, kind, name)
		if decision == acl.Allowed {
			return true
		}
		reason = decision.String()
	}
	a.denials.Add(1)
	dropped, ok := a.limiter.Admit(a.clock.Now())
	if !ok {
		return false
	}
	args := []any{
		"principal", auditText(who.Principal.String()), "host", acl.FormatHost(who.Host),
		"operation", op.String(), "resource_type", kind.String(), "resource", auditText(name), "reason", reason,
	}
	if dropped > 0 {
		args = append(args, "similar_lines_left_out", dropped)
	}
	a.logger.Info("request denied", args...)
	return false
}

func auditText(s string) string {
	if len(s) > auditNameLimit {
		s = s[:auditNameLimit] + "..."
	}
	return escape.Text(s)
}

func (a *authorizer) registerMetrics(r *metrics.Registry) {
	r.Counter("weir_authorizer_denials_total", "Operations denied by the authorizer.", func() float64 { return float64(a.denials.Load()) })
	r.Gauge("weir_authorizer_acls", "ACLs in the cluster's metadata.", func() float64 { return float64(a.image().ACLs().Len()) })
}
