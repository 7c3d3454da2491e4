package doctor

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// lateMirror is also the limit of the alert WeirMirrorLagging.
const lateMirror = time.Minute

func (r *reader) mirrors(ctx context.Context) error {
	state, err := admin.ReadMirrorState(ctx, r.Client)
	if err == nil && (state.NumLinks() > 0 || state.NumActive() > 0) {
		r.Mirrors, err = admin.MirrorReader(r.Client, probeTimeout).Read(ctx)
	}
	return err
}

func (c *Cluster) mirrorCommand(link, flags string) string {
	return command("weir mirror %s --name=%s ", c.ConnectFlags, link) + flags
}

// topicsFlag selects the first topics, as many as fit a command.
func topicsFlag(topics []survey.Topic) string {
	var names []string
	for _, t := range topics[:min(len(topics), maxCommandItems)] {
		names = append(names, regexp.QuoteMeta(t.String()))
	}
	return " --topics=" + cli.Quote(strings.Join(names, ","))
}

// troubledMirrors finds what no broker reports as a notice.
func troubledMirrors(c *Cluster) (out []Finding) {
	if c.Mirrors == nil {
		return nil
	}
	if unable := c.Mirrors.Unable(); unable != nil {
		out = append(out, Finding{
			Severity: Risk, Title: "this cluster has mirrors, and " + cli.Count(len(unable), "broker") +
				" cannot mirror",
			Why:   "a mirror partition that is led by " + cli.Join(unable, " or ") + " is not copied, and accepts producers",
			Cures: []Cure{{What: "stop such a broker, and start it with this release of Weir"}},
		})
	}
	for link := range c.Mirrors.State.Links() {
		if isRestoreLink(link) {
			out = append(out, c.incompleteRestore(link))
			continue
		}
		groups := map[string][]survey.Topic{}
		for _, t := range c.Mirrors.Mirrors(link.Name) {
			phase := c.Mirrors.State.Summarize(t.Mirror).Phase()
			groups[phase] = append(groups[phase], t)
		}
		for _, unfinished := range []struct{ phase, noun, flags string }{
			{"promoting", "promotion", "--promote"}, {"failing-over", "failover", "--failover"}, {"reversing", "reversal", "--reverse"},
		} {
			if topics := groups[unfinished.phase]; topics != nil {
				out = append(out, c.unfinishedCutover(link, topics, unfinished.noun, unfinished.flags))
			}
		}
		out = append(out, c.stalledMirrors(link, groups)...)
	}
	return out
}

// unfinishedCutover names the topics in its command unless the whole link is ending, so that it ends no others.
func (c *Cluster) unfinishedCutover(link *mirror.Link, topics []survey.Topic, noun, flags string) Finding {
	f := Finding{
		Severity: Broken, Title: fmt.Sprintf("the %s of link %s is unfinished", noun, link.Name),
		Why: "unless its command is still running, these topics stay as they are, and take no writes: " + some(topics),
	}
	if topics[0].Mirror.State == mirror.Truncating {
		f.Severity = Risk
		f.Cures = []Cure{{What: "run the same weir mirror --reverse or --rejoin again"}}
		return f
	}
	if all := survey.Summarize(c.Mirrors.Mirrors(link.Name)...); all.Partitions > survey.Summarize(topics...).Partitions {
		flags += topicsFlag(topics)
	}
	f.Cures = []Cure{{What: "finish it" + inParts(len(topics), maxCommandItems), Command: c.mirrorCommand(link.Name, flags+" --execute")}}
	if !topics[0].Mirror.State.HasCuts() {
		if noun == "failover" {
			f.Cures[0].LosesData, f.Cures[0].Cost = true, "the records that are not copied yet"
		}
		f.Severity = Risk
		f.Cures = append(f.Cures, Cure{What: "or go back to mirroring", Command: c.mirrorCommand(link.Name, flags+" --cancel")})
	}
	return f
}

func (c *Cluster) stalledMirrors(link *mirror.Link, byPhase map[string][]survey.Topic) (out []Finding) {
	if invalid := byPhase[string(mirror.Invalid)]; invalid != nil {
		out = append(out, Finding{
			Severity: Risk, Title: fmt.Sprintf("link %s has mirrors whose stored state is invalid", link.Name),
			Why:   some(invalid) + " are neither copied nor writable: " + escape.Text(fmt.Sprint(invalid[0].Mirror.Err)),
			Cures: []Cure{{What: "delete those topics to copy them again, or end them with weir mirror --failover --topics"}},
		})
	}
	if paused := byPhase[string(mirror.Paused)]; paused != nil {
		out = append(out, Finding{
			Severity: Advice, Title: fmt.Sprintf("link %s has paused mirrors", link.Name),
			Why:   "the source may delete records before they are copied to " + some(paused),
			Cures: []Cure{{What: "resume them", Command: c.mirrorCommand(link.Name, "--resume")}},
		})
	}
	if ended := byPhase["failed-over"]; ended != nil && link.Closed {
		out = append(out, Finding{
			Severity: Advice, Title: fmt.Sprintf("link %s has failed over", link.Name), Why: "it no longer copies " + some(ended),
			Cures: []Cure{
				{What: "if the clients have moved here, delete the link once you no longer need it for a reversal"},
				{What: "if that was a rehearsal, end it with weir mirror --rejoin", Cost: "the records that were written here since the failover", LosesData: true},
			},
		})
	}
	var late []survey.Topic
	for _, t := range byPhase[string(mirror.Mirroring)] {
		if sum := survey.Summarize(t); sum.Stopped == 0 && sum.LagMs >= lateMirror.Milliseconds() {
			late = append(late, t)
		}
	}
	if n, failing := c.Notices[notice.MirrorSourceFailing][link.Name]; late == nil || failing && n.AgeMs < lateMirror.Milliseconds() {
		return out // that notice names the cause
	}
	sum, fix := survey.Summarize(late...), "wait if this is the first copy; otherwise check the network, and the source's quotas for the link"
	if link.BytesPerSecond > 0 {
		fix = "raise its --throttle of " + cli.Size(link.BytesPerSecond) + "/s, or " + fix
	}
	return append(out, Finding{
		Severity: Risk, Title: fmt.Sprintf("link %s is %s behind its source", link.Name, span(sum.LagMs)),
		Why: fmt.Sprintf("a failover now would lose at least %s of %s",
			cli.Count(sum.Lag, "record"), some(late)),
		Cures: []Cure{{What: fix}, {What: "see each partition", Command: c.mirrorCommand(link.Name, "--describe")}},
	})
}

// refineStoppedMirror adds the commands, and drops the finding once no partition of the topic is stopped.
func refineStoppedMirror(c *Cluster, n Notice, f *Finding) bool {
	if c.Mirrors == nil {
		return true
	}
	t := c.Mirrors.Topic(n.Subject)
	if t == nil || t.Mirror.Writable() {
		return false
	}
	forTopic := func(flags string) string { return c.mirrorCommand(t.Mirror.Link, flags+topicsFlag([]survey.Topic{*t})) }
	f.Cures = append(f.Cures, Cure{What: "see the cause for each partition", Command: forTopic("--describe")},
		Cure{What: "check them again", Command: forTopic("--resume")})
	if slices.ContainsFunc(t.Partitions, cutover.HasGap) {
		f.Cures = append(f.Cures, Cure{What: "or see what it would lack if it continued", Command: forTopic("--resume --accept-gaps")})
	}
	f.Cures = append(f.Cures, Cure{What: "or keep the topic as it is, and end its mirroring; this shows a preview", Command: forTopic("--failover")},
		Cure{What: "or delete the topic here to copy it again", Cost: "the records that the source no longer has", LosesData: true})
	sum := survey.Summarize(*t)
	return sum.Stopped+sum.Unknown > 0
}

// refineConflict says so if the link mirrors nothing, as when its two clusters were swapped.
func refineConflict(c *Cluster, n Notice, f *Finding) bool {
	if n.Subject == config.RegistryTopic {
		f.Why += "; copied records can be decoded with the wrong schema"
	}
	if link := n.Details["link"]; c.Mirrors != nil && c.Mirrors.State.Link(link) != nil && len(c.Mirrors.Mirrors(link)) == 0 {
		f.Cures = append(f.Cures, Cure{
			What:    "the link mirrors nothing; if this cluster is the source, remove it, and create it on the other one",
			Command: c.mirrorCommand(link, "--delete --execute"),
		})
	}
	return true
}

// refineLinkFailure drops the finding about a link that was deleted or has ended, as after a failover.
func refineLinkFailure(c *Cluster, n Notice, f *Finding) bool {
	if c.Mirrors == nil {
		return true
	}
	link := c.Mirrors.State.Link(n.Subject)
	if isRestoreLink(link) {
		return false // incompleteRestore names the problem
	}
	f.Cures = append(f.Cures, Cure{What: "see its state", Command: c.mirrorCommand(n.Subject, "--describe")})
	missing := slices.DeleteFunc(c.Mirrors.Mirrors(n.Subject), func(t survey.Topic) bool {
		return !slices.ContainsFunc(t.Partitions, func(p survey.Partition) bool { return p.Status != nil && p.Status.Retry.Cause == mirror.Missing })
	})
	failing := survey.Summarize(c.Mirrors.Mirrors(n.Subject)...).Failing
	if len(missing) > 0 && n.Kind == notice.MirrorSourceFailing {
		if survey.Summarize(missing...).Failing == failing {
			f.Title = fmt.Sprintf("the source of link %s lacks %s",
				n.Subject, cli.Count(len(missing), "mirrored topic"))
			f.Why, f.Cures = "this cluster keeps the records of "+some(missing)+", and the link's other topics are not affected", nil
		}
		f.Cures = append(f.Cures, Cure{
			What:    "if the source has deleted " + some(missing) + ", delete the mirror too, or keep it as an ordinary topic; this shows a preview",
			Command: c.mirrorCommand(n.Subject, "--failover"+topicsFlag(missing)),
		})
	}
	return link != nil && len(c.Mirrors.Problems(link))+failing > 0
}
