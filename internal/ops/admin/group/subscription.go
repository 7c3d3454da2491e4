package group

import (
	"regexp"
	"slices"
)

// Subscribes reports whether a member asks for a topic, which need not exist. isKnown is false if some member does not
// show what it asks for. A classic member shows a pattern only as the existing topics that match it.
func (s *Status) Subscribes(topic string) (subscribes, isKnown bool) {
	isKnown = s.MembersErr == nil
	for _, m := range s.Members {
		wants := m.Subscription
		switch {
		case wants == nil, len(wants.Topics) == 0 && wants.Pattern == "":
			isKnown = false
		case slices.Contains(wants.Topics, topic):
			return true, true
		case wants.Pattern != "":
			matches, err := regexp.MatchString("^(?:"+wants.Pattern+")$", topic)
			if matches {
				return true, true
			}
			isKnown = isKnown && err == nil
		}
	}
	if slices.Contains(s.Inputs, topic) {
		return true, true
	}
	return false, isKnown
}
