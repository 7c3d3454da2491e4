package client

import "time"

// A principal with DESCRIBE on the cluster is listed all groups, and only a denial shows which of them it may not
// describe. Rights remembers these groups, so that a page does not repeat the denials whenever it refreshes.
const deniedGroupsMaxAge = 10 * time.Minute

// SetGroupDenied records whether brokers refuse to describe a group. A nil Rights records nothing.
func (r *Rights) SetGroupDenied(id string, denied bool) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !denied {
		delete(r.deniedGroups, id)
		return
	}
	if time.Now().After(r.deniedUntil) {
		r.deniedGroups, r.deniedUntil = map[string]bool{}, time.Now().Add(deniedGroupsMaxAge)
	}
	r.deniedGroups[id] = true
}

// IsGroupDenied reports whether brokers have recently refused to describe a group.
func (r *Rights) IsGroupDenied(id string) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.deniedGroups[id] && time.Now().Before(r.deniedUntil)
}
