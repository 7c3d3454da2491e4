package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
)

// recent is how long after its last event a trouble counts as going on.
const recent = 10 * time.Minute

// Notice is what the brokers together remember of one kind of event for one subject. The details are those of the last event.
type Notice struct {
	notice.Notice
	Broker       int32 // where it last happened
	AtController bool  // that node is a dedicated controller
}

// addNotices merges a broker's report with those of the others.
func (c *Cluster) addNotices(broker int32, report []notice.Notice) {
	c.mergeNotices(broker, false, report)
}

func (c *Cluster) mergeNotices(node int32, atController bool, report []notice.Notice) {
	if c.Notices == nil {
		c.Notices = map[notice.Kind]map[string]Notice{}
	}
	for _, n := range report {
		if c.Notices[n.Kind] == nil {
			c.Notices[n.Kind] = map[string]Notice{}
		}
		merged, known := c.Notices[n.Kind][n.Subject]
		total := merged.Count + n.Count
		if next := (Notice{n, node, atController}); !known || next.supersedes(merged) {
			merged = next
		}
		merged.Count = total
		c.Notices[n.Kind][n.Subject] = merged
	}
}

// supersedes prefers the later event, but of certificates the one that ends first.
func (n Notice) supersedes(other Notice) bool {
	ends, _ := n.expiry()
	otherEnds, _ := other.expiry()
	if n.Kind == notice.CertificateExpiring && !ends.Equal(otherEnds) {
		return ends.Before(otherEnds)
	}
	return n.AgeMs < other.AgeMs
}

func (n Notice) isRecent() bool { return n.AgeMs < recent.Milliseconds() }

// expiry returns the time that a notice of something that expires names.
func (n Notice) expiry() (time.Time, bool) {
	ms, err := strconv.ParseInt(n.Details[expiryKey], 10, 64)
	return time.UnixMilli(ms), err == nil
}

const expiryKey = "expires_at_ms"

func (n Notice) evidence(counted bool) string {
	role := "broker"
	if n.AtController {
		role = "controller"
	}
	text := fmt.Sprintf("%s %d saw it %s ago", role, n.Broker, span(n.AgeMs))
	if counted && n.Count > 1 {
		text += fmt.Sprintf(", the last of %d times", n.Count)
	}
	var details []string
	for _, key := range slices.Sorted(maps.Keys(n.Details)) {
		value := n.Details[key]
		if at, ok := n.expiry(); ok && key == expiryKey {
			key, value = "expires", at.Format(time.DateTime)
		}
		if name, number, ok := strings.Cut(value, "="); ok && key == "setting" && !strings.Contains(value, " ") {
			key, value = name, number
		}
		if value == "" || strings.Contains(value, " ") || escape.Name(value) != value {
			value = strconv.Quote(value)
		}
		details = append(details, escape.Text(key)+"="+value)
	}
	if len(details) > 0 {
		text += ": " + strings.Join(details, " ")
	}
	return text
}

// noticeRule turns one kind of notice into a finding.
type noticeRule struct {
	kind   notice.Kind
	title  string // with the subject
	effect string
	fix    string
	// fixByError replaces fix if the last event had one of these errors.
	fixByError map[string]string
	// severity holds while the notice is recent. After that only a lasting one is reported, as advice.
	severity Severity
	lasting  bool  // something was lost
	state    bool  // the broker repeats the notice at each check, and withdraws it when its cause ends; it is lasting too
	together bool  // one cause hits many subjects, so they share the newest one's finding
	least    int64 // fewer events are normal
	riskFrom int64 // fewer events are only advice
	// refine adds what the rest of the cluster shows, and returns false if the cause is gone. It may be nil.
	refine func(c *Cluster, n Notice, f *Finding) bool
}

func (r noticeRule) shows(n Notice) bool {
	return n.Count >= r.least && (r.lasting || r.state || n.isRecent())
}

func (r noticeRule) check(c *Cluster) (out []Finding) {
	var subjects []string
	newestFirst := func(a, b Notice) int { return cmp.Or(cmp.Compare(a.AgeMs, b.AgeMs), cmp.Compare(a.Subject, b.Subject)) }
	for _, n := range slices.SortedFunc(maps.Values(c.Notices[r.kind]), newestFirst) {
		if !r.shows(n) || c.isOutdated(n) {
			continue
		}
		f := Finding{Title: fmt.Sprintf(r.title, escape.Name(n.Subject)), Why: r.effect + "; " + n.evidence(!r.state), Cures: []Cure{{What: r.fix}}}
		if fix, ok := r.fixByError[n.Details["error"]]; ok {
			f.Cures[0].What = fix
		}
		if n.isRecent() && n.Count >= r.riskFrom {
			f.Severity = r.severity
		}
		if r.refine == nil || r.refine(c, n, &f) {
			out, subjects = append(out, f), append(subjects, escape.Name(n.Subject))
		}
	}
	if r.together && len(out) > 1 {
		out[0].Title = fmt.Sprintf(r.title, some(slices.Sorted(slices.Values(subjects))))
		return out[:1]
	}
	return out
}

// isOutdated reports whether a notice's topic was deleted, or the limit that it names as "key=value" was raised or lifted.
func (c *Cluster) isOutdated(n Notice) bool {
	aboutAbsence := []notice.Kind{notice.TopicMissing, notice.InternalTopicMissing, notice.StateTopicDeleted}
	if n.Kind.Scope() != notice.Topic || slices.Contains(aboutAbsence, n.Kind) {
		return false
	}
	key, value, _ := strings.Cut(n.Details["setting"], "=")
	was, err := strconv.ParseInt(value, 10, 64)
	now, known := c.TopicSettings[n.Subject].number(key)
	return c.Topic(n.Subject) == nil || err == nil && known && now != was && (now > was || now < 0)
}

// unknownNotices passes on what a later version of Weir reports.
func unknownNotices(c *Cluster) (out []Finding) {
	for _, kind := range slices.Sorted(maps.Keys(c.Notices)) {
		if kind.Message() == "" {
			out = append(out, noticeRule{
				kind: kind, title: "a broker reports " + strings.ReplaceAll(escape.Text(string(kind)), "%", "%%") + " for %s",
				effect: "this version of the doctor does not know the cause", fix: "read that broker's log, or run its version of weir doctor",
			}.check(c)...)
		}
	}
	return out
}

// seeAlso is a clause about a group's recent notices, which may explain another finding; "" without any.
func (c *Cluster) seeAlso(g Group) string {
	var titles []string
	for _, r := range groupRules {
		mayBeGone := r.refine != nil && r.kind != notice.GroupRebalancing
		if n, ok := c.Notices[r.kind][g.ID]; ok && r.shows(n) && !r.lasting && !mayBeGone {
			titles = append(titles, fmt.Sprintf(r.title, escape.Name(g.ID)))
		}
	}
	if len(titles) == 0 {
		return ""
	}
	return "; a likely cause is that " + titles[0]
}
