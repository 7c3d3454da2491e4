// Package plan is weir plan: how many brokers a cluster needs, with the arithmetic shown. plan.go works from typed
// figures. The other files measure a running cluster, and print how package sizing judges it.
package plan

import (
	"cmp"
	"fmt"
	"io"

	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Load is what a cluster is to carry.
type Load struct {
	Data      float64 // bytes that are kept, one copy; 0: Rate × Retention
	Rate      float64 // bytes a second that are written
	Retention float64 // seconds for which they are kept
	Local     float64 // seconds for which they stay on the brokers' disks with tiered storage; 0: not tiered
	Capacity  float64 // bytes that one broker's disks hold
	DiskSize  float64 // bytes that one disk holds; 0: disks are not counted
	Network   float64 // bytes a second that one broker's network carries one way; 0: not looked at
	Consumers int     // how often each record is read
	Replicas  int     // replication factor
	Growth    float64 // 0.5: half as much again is to fit
	Headroom  float64 // 0.2: a fifth of each disk stays free
	Failures  int     // brokers that may be lost while everything still fits
}

// Brokers tells how many brokers the load needs, and prints how that comes about.
func (l Load) Brokers(w io.Writer) int {
	data := l.Data
	if data == 0 {
		data = l.Rate * l.Retention
		fmt.Fprintf(w, "data        %s/s × %s = %s\n", bytes(l.Rate), amount.FormatSpan(l.Retention), bytes(data))
	} else {
		fmt.Fprintf(w, "data        %s\n", bytes(data))
	}
	if l.Growth > 0 {
		fmt.Fprintf(w, "growth      %s × %.2f = %s\n", bytes(data), 1+l.Growth, bytes(data*(1+l.Growth)))
		data *= 1 + l.Growth
	}
	if l.Local > 0 {
		fmt.Fprintf(w, "local       %s × %s / %s = %s\n", bytes(data), amount.FormatSpan(l.Local), amount.FormatSpan(l.Retention), bytes(data*l.localShare()))
		data *= l.localShare()
	}
	total := data * float64(l.Replicas)
	fmt.Fprintf(w, "replicas    %s × %d = %s\n", bytes(data), l.Replicas, bytes(total))
	usable := l.Capacity * (1 - l.Headroom)
	if l.Headroom > 0 {
		fmt.Fprintf(w, "a broker    %s with %.0f %% kept free = %s\n", bytes(l.Capacity), l.Headroom*100, bytes(usable))
	}
	forDisks, forNetwork := sizing.RoundUp(total/usable), 0
	fmt.Fprintf(w, "disks       %s / %s = %s\n", bytes(total), bytes(usable), cli.Count(forDisks, "broker"))
	if l.Rate > 0 && l.Network > 0 {
		rate := l.Rate * (1 + l.Growth)
		in, out := rate*float64(l.Replicas), sizing.Outflow(rate, rate*float64(l.Consumers), l.Replicas, l.Local > 0)
		forNetwork = sizing.RoundUp(max(in, out) / l.Network)
		fmt.Fprintf(w, "network     in %s/s, out %s/s / %s/s = %s\n",
			bytes(in), bytes(out), bytes(l.Network), cli.Count(forNetwork, "broker"))
	}
	forLoad := max(forDisks, forNetwork)
	if l.Failures > 0 {
		fmt.Fprintf(w, "failures    %d + %d that may be lost while the others hold everything = %s\n",
			forLoad, l.Failures, cli.Count(forLoad+l.Failures, "broker"))
	}
	n := sizing.CountNeeded(forDisks, forNetwork, l.Failures, l.Replicas)
	if n > forLoad+l.Failures {
		fmt.Fprintf(w, "replicas    %d copies of a record are on %d brokers\n", l.Replicas, n)
	}
	return n
}

// kept returns the bytes of one copy, after growth.
func (l Load) kept() float64 { return cmp.Or(l.Data, l.Rate*l.Retention) * (1 + l.Growth) }

// localShare returns the part of the records that is on the brokers' disks.
func (l Load) localShare() float64 {
	if l.Local == 0 {
		return 1
	}
	return l.Local / l.Retention
}

// Disks is how many disks give one broker its capacity. DiskSize must be set.
func (l Load) Disks() int { return sizing.RoundUp(l.Capacity / l.DiskSize) }

// Print shows the plan: with its arithmetic, or the result alone in a format.
func (l Load) Print(e *cli.Env, format cli.Format) error {
	if l.Data > 0 && l.Retention > 0 && l.Local == 0 {
		e.Hint("--retention is ignored because --data is given; --rate × --retention would be %s", bytes(l.Rate*l.Retention))
	}
	if l.Network > 0 && l.Rate == 0 {
		e.Hint("--broker-network is ignored without --rate")
	}
	if l.Data > 0 && l.Rate > 0 && l.Retention == 0 && l.Network == 0 {
		e.Hint("--rate is ignored because --data is given and --broker-network is not")
	}
	if format != "" {
		n := l.Brokers(io.Discard)
		var each, all any
		if l.DiskSize > 0 {
			each, all = l.Disks(), n*l.Disks()
		}
		t := cli.Table{Columns: []string{"brokers", "controllers", "disksPerBroker", "disks"}}
		t.Add(n, Controllers(l.Failures), each, all)
		if l.Local > 0 {
			t.Columns, t.Rows[0] = append(t.Columns, "remoteBytes"), append(t.Rows[0], int64(min(l.kept(), 1<<62)))
		}
		return e.Show(format, t)
	}
	n := l.Brokers(e.Stdout)
	e.Printf("\n%s, and %d controllers (they may be the same nodes)\n", cli.Count(n, "broker"), Controllers(l.Failures))
	if l.DiskSize > 0 {
		e.Printf("disks: %s / %s = %d in each broker, %d in all\n", bytes(l.Capacity), bytes(l.DiskSize), l.Disks(), n*l.Disks())
	}
	if l.Local > 0 {
		e.Printf("remote storage: %s, one copy of everything\n", bytes(l.kept()))
	}
	if l.Failures >= l.Replicas {
		e.Hint("%d replicas survive the loss of %s, not of %d",
			l.Replicas, cli.Count(l.Replicas-1, "broker"), l.Failures)
	}
	stored := l.kept() * l.localShare() * float64(l.Replicas)
	if used := stored / (float64(n) * l.Capacity); l.Headroom == 0 && used > 0.8 {
		e.Hint("the disks are %.0f %% full then; --headroom 20%% leaves space for a busy day and for moving replicas", used*100)
	}
	return nil
}

// Controllers is how many voters survive so many failures.
func Controllers(failures int) int { return 2*max(1, failures) + 1 }

func bytes(n float64) string { return amount.FormatBytes(n) }
