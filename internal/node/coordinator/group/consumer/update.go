package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/subscription"
)

// update is a ConsumerGroupHeartbeat or a JoinGroup whose sender has been identified. The protocols differ only in how
// they fill it in and in how they respond.
type update struct {
	draft
	before *Group  // as the request found it
	old    *Member // the sender as stored; blank if it is new
	next   Member  // the sender as the request leaves it
	owned  report
	sender classic.Client
	// last is set if the group is downgraded after this update, and so needs no new targets.
	last bool
}

func (g *Group) newUpdate(s *Step, m *Member, owned report, sender classic.Client) update {
	return update{draft: draft{g, s}, before: g, old: m, next: *m, owned: owned, sender: sender}
}

// takeOver moves the sender's predecessor to the sender's id.
func (u *update) takeOver(id string) {
	from, target := u.old.ID, u.Target(u.old.ID)
	u.next.ID, u.next.Epoch, u.next.PreviousEpoch = id, 0, 0
	u.deleteMember(from)
	u.apply(u.next.metadataRecord(u.ID))
	u.apply(targetRecord(u.ID, id, target))
	u.apply(u.next.currentRecord(u.ID))
	u.old = u.Member(id)
	u.s.note("group %s: member %s takes over instance %s from member %s", u.ID, id, *u.old.InstanceID, from)
}

// run writes what follows from u.next, in the order of the batch: member, pattern, epoch, targets, current.
func (u *update) run(soft *Soft) *Error {
	m := &u.next
	renamed, repatterned := !subscription.Equal(m.Topics, u.old.Topics), m.regex() != u.old.regex()
	newPattern := repatterned && m.regex() != "" && !u.UsesPattern(m.regex())
	if err := soft.lookups.checkResolvable(u.s.Now, m.regex()); err != nil {
		return err
	}
	if newPattern {
		if err := checkPattern(m.regex()); err != nil {
			return err
		}
	}
	if !m.sameMetadata(u.old) {
		u.apply(m.metadataRecord(u.ID))
	}
	if repatterned {
		u.deleteIfUnused(u.old.regex())
	}

	// A pattern without a result gets its epoch from the lookup.
	var reason string
	if renamed || repatterned && (m.regex() == "" || !newPattern && u.resolved(m.regex()) != nil) {
		reason = "member " + m.ID + " has a new subscription"
	} else if u.assignorChanged() {
		reason = "the members prefer another assignor"
	}
	u.checkTopics(soft, reason)

	if !u.last && u.targetsDue(u.s) {
		if err := u.computeTargets(); err != nil {
			u.s.note("group %s: cannot compute targets: %v", u.ID, err)
			return &Error{Kind: kerr.UnknownServerError}
		}
	}
	if !u.last || u.AssignmentEpoch >= u.Epoch {
		if err := u.move(renamed || repatterned); err != nil {
			return err
		}
	}
	if !m.sameAssignment(u.old) {
		u.s.write(m.currentRecord(u.ID)) // no later rule reads it
	}
	if u.lookupDue(&soft.lookups, newPattern) {
		u.startLookup(&soft.lookups)
	}
	return nil
}

// memberID returns the id of a joining member, which is random unless the member brings its own.
func (s *Step) memberID(requested string) string {
	if requested == "" {
		return uuid.Random(s.Rand).String()
	}
	return requested
}
