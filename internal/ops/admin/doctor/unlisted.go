package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
)

// noteUnlisted finds brokers that lack this client's listener. Responses omit them as they omit dead ones, but only a live broker
// stays in the ISR of a partition that has a leader.
func (r *reader) noteUnlisted(p Partition) {
	if p.Leader < 0 && !p.HidesLeader {
		return
	}
	for _, id := range p.InSync {
		if r.EnsureBroker(id).Address == "" && id != p.Leader && !r.isUnlisted(id) {
			r.Unlisted = append(r.Unlisted, id)
		}
	}
}

// forgetUnregistered corrects noteUnlisted for a restored or converted cluster, whose ISRs also name the brokers that
// have not started yet.
func (c *Cluster) forgetUnregistered() {
	if c.Listeners == nil { // only Weir reports them
		return
	}
	c.Unlisted = slices.DeleteFunc(c.Unlisted, func(id int32) bool { return c.Listeners[id] == nil })
}

func (c *Cluster) isUnlisted(id int32) bool { return slices.Contains(c.Unlisted, id) }

// hidesLeader reports whether a partition only seems to have no leader.
func (c *Cluster) hidesLeader(p Partition) bool {
	return p.Leader < 0 && slices.ContainsFunc(p.InSync, c.isUnlisted)
}

// readListenerName finds the name of this client's listener, if a finding needs it.
func (r *reader) readListenerName(ctx context.Context) error {
	if len(r.Unlisted) == 0 || len(r.Living()) == 0 {
		return nil
	}
	b := r.EnsureBroker(r.source())
	req := client.ConfigsRequest([]string{"advertised.listeners", "listeners"}, client.BrokerResource(b.ID))
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", b.ID, req)
	if err != nil {
		return err
	}
	values := client.ValuesOf(resp.Resources[0])
	for entry := range strings.SplitSeq(cmp.Or(values["advertised.listeners"], values["listeners"]), ",") {
		// The host may be left out.
		if name, address, ok := strings.Cut(strings.TrimSpace(entry), "://"); ok && strings.HasSuffix(b.Address, address) {
			r.Listener = escape.Name(name)
		}
	}
	return nil
}

func (c *Cluster) missingListener(b Broker) Finding {
	return Finding{
		Severity: Broken, Title: fmt.Sprintf("broker %d lacks the listener %s", b.ID, cmp.Or(c.Listener, "that this client uses")),
		Why:   "it runs and has replicas in sync, but this listener's clients get no address for it, and no leader for the partitions that it leads",
		Cures: []Cure{{What: fmt.Sprintf("add the listener to listeners and advertised.listeners of broker %d, and restart it", b.ID)}},
	}
}
