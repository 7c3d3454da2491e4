// Package authorizer decides a node's requests by the ACLs of its current image, with the rules of package acl.
package authorizer

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metrics"
)

const (
	auditBurst     = 200
	auditPerSecond = 20
	auditNameLimit = 300

	earlyBurst     = 3
	earlyPerSecond = 0.1
)

// Authorizer decides requests by the ACLs of the current image, and logs denials.
type Authorizer struct {
	policy   acl.Policy
	image    func() *image.Image
	caughtUp func(offset int64, epoch int32) bool
	clock    clock.Clock
	logger   *slog.Logger
	limiter  *loggers.Limiter

	stored       *storedACLs // nil if only super users may form the quorum
	earlyLimiter *loggers.Limiter

	loaded  atomic.Bool
	denials atomic.Int64
}

// Options are the settings and inputs of an Authorizer.
type Options struct {
	Policy acl.Policy
	Image  func() *image.Image
	// CaughtUp reports whether an image that ends at this position holds all committed metadata.
	CaughtUp func(offset int64, epoch int32) bool
	Clock    clock.Clock
	Logger   *slog.Logger
}

// New returns an Authorizer that serves only super users until its image has caught up; see also UseStored.
func New(o Options) *Authorizer {
	return &Authorizer{
		policy: o.Policy, image: o.Image, caughtUp: o.CaughtUp, clock: o.Clock, logger: o.Logger,
		limiter: loggers.NewLimiter(auditBurst, auditPerSecond), earlyLimiter: loggers.NewLimiter(earlyBurst, earlyPerSecond),
	}
}

// Policy returns the settings that apply beside the ACLs. The caller must not change them.
func (a *Authorizer) Policy() *acl.Policy { return &a.policy }

// MarkLoaded records that the image has caught up, for a caller that knows it from the broker's registration.
func (a *Authorizer) MarkLoaded() { a.loaded.Store(true) }

// ReadPolicy reads the super users, and whether resources without an ACL are open.
func ReadPolicy(s *config.Static) (acl.Policy, error) {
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
func (a *Authorizer) Apply(*image.Image, *image.Delta) { a.checkLoaded() }

// checkLoaded reports whether the image has caught up once. Before that it shows the past, where a revoked ACL may still exist.
func (a *Authorizer) checkLoaded() bool {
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
func (a *Authorizer) Ready(who acl.Subject) bool {
	return a.checkLoaded() || a.policy.IsSuperUser(who.Principal)
}

// Permits decides without logging.
func (a *Authorizer) Permits(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return a.Ready(who) && a.policy.Decide(a.image().ACLs(), who, op, kind, name) == acl.Allowed
}

// PermitsAny reports whether who may do op on some resource of a type.
func (a *Authorizer) PermitsAny(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	return a.Ready(who) && a.policy.AllowsAny(a.image().ACLs(), who, op, kind)
}

// Allows decides, and logs a denial.
func (a *Authorizer) Allows(who acl.Subject, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	reason := "the ACLs are not loaded yet, and until then only super.users are served"
	if a.Ready(who) {
		decision := a.policy.Decide(a.image().ACLs(), who, op, kind, name)
		if decision == acl.Allowed {
			return true
		}
		reason = decision.String()
	}
	a.denials.Add(1)
	notice.Remember(a.logger, notice.AccessDenied, who.Principal.String(),
		"host", acl.FormatHost(who.Host), "operation", op.String(), "resource_type", kind.String(), "resource", name)
	dropped, ok := a.limiter.Admit(a.clock.Now())
	if !ok {
		return false
	}
	args := []any{
		"principal", auditText(who.Principal.String()), "host", acl.FormatHost(who.Host),
		"operation", op.String(), "resource_type", kind.String(), "resource", auditText(name), "reason", reason,
	}
	if groups := who.Principal.Groups.Names(); len(groups) > 0 {
		args = append(args, "groups", auditText(strings.Join(groups, ",")))
	}
	if who.Principal.Groups.AreUnknown() {
		args = append(args, "hint", "the token lacks the claim that "+config.KeyGroupsClaim+" names, "+
			"so the DENY of every group applies to it, and the ALLOW of none")
	}
	if dropped > 0 {
		args = append(args, "similar_lines_left_out", dropped)
	}
	a.logger.Info(notice.AccessDenied.Message(), args...)
	return false
}

func auditText(s string) string { return escape.Truncated(s, auditNameLimit) }

// RegisterMetrics adds the counts of denials and ACLs.
func (a *Authorizer) RegisterMetrics(r *metrics.Registry) {
	r.Counter("weir_authorizer_denials_total", "Operations denied by the authorizer.", func() float64 { return float64(a.denials.Load()) })
	r.Gauge("weir_authorizer_acls", "ACLs in the cluster's metadata.", func() float64 { return float64(a.image().ACLs().Len()) })
}
