package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
)

// loadTimeout leaves time to name a loop on the other brokers if one stalls.
const loadTimeout = 6 * time.Second

// Waste is the clients that loop.
type Waste struct {
	Loops      []waste.Loop
	Unmeasured []int32 // the brokers whose share is missing
	QuotasErr  error   // why the loops were judged without the quotas
}

// readWaste reads twice if it finds a loop, since a burst that has just ended can pass for one for a moment.
func (r *reader) readWaste(ctx context.Context) error {
	l := load.ReadFrom(ctx, r.Client, r.Living(), loadTimeout)
	first := waste.Find(l, nil)
	if len(first) == 0 {
		r.noteUnmeasured(l)
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, probeTimeout) // the second reading needs the rest of the time
	defer cancel()
	quotas, err := admin.ReadQuotas(limited, r.Client)
	if err != nil {
		r.Waste.QuotasErr = err
		r.skip("the quotas", err)
	}
	clock.Sleep(ctx, clock.System{}, time.Second)
	l = load.ReadFrom(ctx, r.Client, r.Living(), loadTimeout)
	r.noteUnmeasured(l)
	r.Waste.Loops = slices.DeleteFunc(waste.Find(l, quotas), func(later waste.Loop) bool {
		return !slices.ContainsFunc(first, func(earlier waste.Loop) bool { return earlier.Client == later.Client })
	})
	return nil
}

// noteUnmeasured does not count it as a fault that a broker keeps no accounts. A lack of rights has been reported with
// the broker's settings.
func (c *Cluster) noteUnmeasured(l load.Load) {
	for _, u := range l.Unmeasured {
		c.Waste.Unmeasured = append(c.Waste.Unmeasured, u.Broker)
		if !errors.Is(u.Cause, load.ErrNoReport) && !client.IsUnauthorized(u.Cause) {
			c.skip(fmt.Sprintf("the clients of broker %d", u.Broker), u.Cause)
		}
	}
}

func findLoopingClients(c *Cluster) (out []Finding) {
	for _, loop := range c.Waste.Loops {
		f := Finding{
			Title: fmt.Sprintf("client %s %s", waste.DescribeClient(loop.Client), loop.Describe()),
			Why:   loop.DescribeEvidence() + "; weir top shows all clients",
			Cures: []Cure{{What: "repair the application: " + loop.DescribeRepair()}},
		}
		if loop.IsHeavy() {
			f.Severity = Risk
		}
		if ids := c.Waste.Unmeasured; len(ids) > 0 {
			f.Why += fmt.Sprintf("; %s %s not measured",
				verbFor(len(ids), "broker ", "brokers ")+some(ids), verbFor(len(ids), "is", "are"))
		}
		if c.Waste.QuotasErr != nil {
			f.Why += "; " + waste.UnreadQuotas
		}
		if loop.Fix == nil {
			f.Why += "; " + loop.DescribeMissingFix()
		} else {
			f.Cures = append(f.Cures, Cure{
				What:    "until then, limit it with a quota, which weir quota unset removes",
				Cost:    loop.Fix.DescribeCost(),
				Command: fmt.Sprintf("weir quota set %s %s", loop.Fix.FormatArguments(), c.ConnectFlags),
			})
		}
		out = append(out, f)
	}
	return out
}
