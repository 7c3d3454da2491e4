package authorizer

import (
	"time"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// Loading the ACLs needs a quorum leader, and electing one needs authorized requests. So a controller that is starting decides
// the quorum's own requests by the ACLs in its metadata log.

// leaderlessFor is how long a starting controller waits for a leader before it concludes that the quorum needs its vote.
const leaderlessFor = 10 * time.Second

// storedACLs are the ACLs in a controller's log when it started.
type storedACLs struct {
	set            acl.Set
	end            int64
	empty          bool // the log had no records
	anonymousPeers bool
	since          time.Time
}

// UseStored takes what a controller's log holds below the offset end, committed or not. anonymousPeers says that the
// controllers do not log in to each other. Call it before the first request.
func (a *Authorizer) UseStored(stored *image.Image, end int64, anonymousPeers bool) {
	// An empty log may be a new disk in a cluster that has ACLs. It counts only for User:ANONYMOUS, and only where the
	// controllers are that user, because then a working cluster allows it, at least from their hosts.
	if empty := end == 0 || stored.IsEmpty(); !empty || anonymousPeers {
		a.stored = &storedACLs{set: stored.ACLs(), end: end, empty: empty, anonymousPeers: anonymousPeers, since: a.clock.Now()}
	}
}

// AdmitsEarly reports whether who, for whom the Authorizer is not Ready, may send the quorum's requests all the same.
func (a *Authorizer) AdmitsEarly(who acl.Subject) bool {
	if a.Ready(who) {
		return false
	}
	reason := "its metadata log is empty or unreadable"
	if a.stored != nil && (!a.stored.empty || who.Principal == principal.Anonymous()) {
		set := a.stored.set
		if img := a.image(); !img.IsEmpty() && img.Provenance.Offset >= a.stored.end {
			set = img.ACLs()
		}
		// The log may end before the cluster's first ACL, so a lack of ACLs admits only those who have no other way in.
		policy := a.policy
		anonymousPeer := a.stored.anonymousPeers && who.Principal == principal.Anonymous()
		stuck := a.clock.Now().Sub(a.stored.since) >= leaderlessFor
		policy.AllowIfNoACL = policy.AllowIfNoACL && (anonymousPeer || stuck || len(policy.SuperUsers) == 0)
		if allowsClusterAction(policy, set, who) {
			return true
		}
		reason = "the ACLs in its metadata log do not allow CLUSTER_ACTION"
	}
	if _, ok := a.earlyLimiter.Admit(a.clock.Now()); ok {
		a.logger.Warn("this controller refuses a node until the quorum has a leader",
			"principal", auditText(who.Principal.String()), "host", acl.FormatHost(who.Host), "reason", reason,
			"hint", "if that node is a controller, give the controllers a login and list its principal in super.users on each")
	}
	return false
}
