package link

import (
	"context"
	"fmt"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/node/metadata/mirror"
)

var errNoGroupVisible = sourceError{describedError{kerr.GroupAuthorizationFailed,
	"the source lists no selected group, and hides those on which the link lacks DESCRIBE; grant that, or select no groups"}}

// checkHidden finds out whether the source may hide selected groups, whose consumers would lose their positions. That is a failure
// if none is visible. Otherwise the link's rights may be narrow on purpose, so it is only reported.
func (r *runner) checkHidden(ctx context.Context, x *round, visible int) error {
	now, g := r.o.Clock.Now(), &r.groups
	// Each refusal is a line in the source's audit log.
	if visible > 0 && len(x.topics.Final) == 0 && g.probed == x.link.Counter && now.Before(g.probeAt) {
		return nil
	}
	name := sampleGroup(x.link)
	hidden, err := r.isHidden(ctx, name)
	if err != nil {
		return err
	}
	g.probed, g.probeAt, r.next.skippedGroups = x.link.Counter, now.Add(resendRounds*r.o.Interval), nil
	switch {
	case hidden && visible == 0:
		g.probeAt = now
		return errNoGroupVisible
	case hidden && x.link.SelectsGroup(name):
		r.next.skippedGroups = []string{"any group that the source hides, because the link has DESCRIBE on only some of the selected names"}
	}
	return nil
}

// sampleGroup returns a name that the link selects, if its pattern is simple enough.
func sampleGroup(l *mirror.Link) string {
	if re, err := regexp.Compile(l.Groups); err == nil { // a link with an invalid pattern does not run
		prefix, _ := re.LiteralPrefix()
		for _, name := range []string{prefix + probeName, prefix} {
			if name != "" && l.SelectsGroup(name) {
				return name
			}
		}
	}
	return probeName
}

// isHidden reports whether ListGroups would leave a group out. It needs DESCRIBE on the group or on the cluster (KIP-231).
func (r *runner) isHidden(ctx context.Context, group string) (bool, error) {
	// Any broker checks the right before it looks for the group.
	rows, err := r.fetchOffsets(ctx, source.AnyBroker, []string{group}, false)
	if err != nil || rows[0].ErrorCode != kerr.GroupAuthorizationFailed.Code {
		return false, err
	}
	version, err := r.client.MaxVersion(ctx, source.AnyBroker, kmsg.DescribeACLs)
	if err != nil {
		return false, sourceError{fmt.Errorf("check the link's rights: %w", err)}
	}
	if version < 0 {
		return true, nil
	}
	res, err := r.readACLs(ctx, kmsg.ACLResourceTypeCluster)
	return err == nil && res.ErrorCode != 0, err
}
