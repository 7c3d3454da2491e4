package link

import (
	"context"
	"slices"
	"time"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
)

// maxNames bounds each list in a status.
const maxNames = 100

// report is a LinkStatus with times in place of ages. Its lists and maps are replaced, never changed.
type report struct {
	mirror.LinkStatus
	contact, topics, configs, groups, acls     time.Time
	skippedGroups, skippedConfigs, skippedACLs []string
	heldGroups, skippedShares                  []string
	deniedNew, deniedMirrors                   []string
	deniesSchemas                              bool
}

func (r *runner) publish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.published = r.next
}

func (r *runner) status() mirror.LinkStatus {
	r.mu.Lock()
	p := r.published
	r.mu.Unlock()
	now := r.o.Clock.Now()
	age := func(t time.Time) int64 {
		if t.IsZero() {
			return -1
		}
		return now.Sub(t).Milliseconds()
	}
	s := p.LinkStatus
	s.ContactAgeMs, s.Topics.AgeMs, s.Configs.AgeMs = age(p.contact), age(p.topics), age(p.configs)
	s.Groups.AgeMs, s.ACLs.AgeMs = age(p.groups), age(p.acls)
	s.Skipped = slices.Concat(p.heldGroups, p.skippedGroups, p.skippedShares, p.skippedConfigs, p.skippedACLs)
	s.Denied = slices.Concat(p.deniedNew, p.deniedMirrors)
	if p.deniesSchemas {
		s.Denied = slices.Insert(s.Denied, 0, config.RegistryTopic)
	}
	s.Skipped, s.Denied = s.Skipped[:min(len(s.Skipped), maxNames)], s.Denied[:min(len(s.Denied), maxNames)]
	return s
}

// sanitize returns the first of some texts from the source, in a form that is safe to show.
func sanitize(texts []string) (out []string) {
	for _, text := range texts[:min(len(texts), maxNames)] {
		out = append(out, source.Text(text))
	}
	return out
}

func (r *runner) reportProblems(ctx context.Context) {
	if p := r.next.FirstProblem(); p.Cause != "" && ctx.Err() == nil {
		notice.Report(r.o.Logger, notice.MirrorLinkFailing, r.name, "cause", string(p.Cause), "err", p.Message)
		return
	}
	notice.Forget(r.o.Logger, notice.MirrorLinkFailing, r.name)
}

func (r *runner) reportConflicts(names []string) {
	for _, name := range r.conflicts {
		if !slices.Contains(names, name) {
			notice.Forget(r.o.Logger, notice.MirrorTopicConflict, name)
		}
	}
	for _, name := range names {
		if slices.Contains(r.conflicts, name) {
			notice.Remember(r.o.Logger, notice.MirrorTopicConflict, name, "link", r.name)
		} else {
			notice.Report(r.o.Logger, notice.MirrorTopicConflict, name, "link", r.name)
		}
	}
	r.conflicts = names
}
