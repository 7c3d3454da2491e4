package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// probe finds the brokers that are not fenced, but cannot be reached at their addresses. They are dead and the controller has
// not noticed yet, or the address is wrong. Nothing more is read from them, because it might describe another node.
func (r *reader) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var living []*Broker // found first, because the search reads brokers that the probes write
	for _, id := range r.Living() {
		living = append(living, r.EnsureBroker(id))
	}
	var wg sync.WaitGroup
	for _, b := range living {
		wg.Go(func() {
			c, err := r.OpenAt(b.Address)
			if err != nil {
				b.State, b.ProbeError = admin.Silent, escape.Text(err.Error())
				return
			}
			defer c.Close()
			r.probeBroker(ctx, b, c.WithinRights(client.Library(c).SeedBrokers()[0]))
		})
	}
	wg.Wait()
}

func (c *Cluster) probeBroker(ctx context.Context, b *Broker, conn kmsg.Requestor) {
	var err error
	if b.LeadsTo, err = admin.Identify(ctx, conn, c.ID, b.ID); err == nil && b.LeadsTo == "" {
		return
	}
	b.State = admin.Silent
	if errors.Is(err, context.DeadlineExceeded) {
		b.ProbeError = "no response within " + probeTimeout.String()
	} else if err != nil {
		b.ProbeError = escape.Text(err.Error())
	}
	if client.IsRejection(err) {
		b.Rejection = err.Error()
	}
	b.Refuses = errors.Is(err, syscall.ECONNREFUSED)
	_, b.Unresolved = errors.AsType[*net.DNSError](err)
}

// fetchProof is longer than the quorum leader holds a fetch, so a later one was sent by a process that still runs.
const fetchProof = 750 * time.Millisecond

// watchSilent finds the silent brokers that the controller still hears from.
func (r *reader) watchSilent(ctx context.Context) error {
	if !r.hasSilentBroker() {
		return nil
	}
	clock.Sleep(ctx, clock.System{}, 2*fetchProof)
	later := r.copyBrokers()
	err := later.surveyQuorum(ctx)
	for i, now := range later.Brokers {
		b := &r.Brokers[i]
		b.Fetches = b.State == admin.Silent && !b.Seen.IsZero() && now.Seen.Sub(b.Seen) > fetchProof
	}
	return err
}

// advertisers returns the brokers that are not fenced and advertise an address.
func (c *Cluster) advertisers(address string) (ids []int32) {
	for _, b := range c.Brokers {
		if b.State != admin.Down && b.Address == address && address != "" {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (c *Cluster) sharesAddress(b Broker) bool {
	return b.State == admin.Silent && len(c.advertisers(b.Address)) > 1
}

func sharedAddresses(c *Cluster) (out []Finding) {
	reported := map[string]bool{}
	for _, b := range c.Brokers {
		if !c.sharesAddress(b) || reported[b.Address] {
			continue
		}
		reported[b.Address] = true
		f := Finding{
			Severity: Broken, Title: fmt.Sprintf("brokers %s advertise the same address", some(c.advertisers(b.Address))),
			Why:   fmt.Sprintf("clients and followers cannot reach them all at %q", b.Address),
			Cures: []Cure{{What: "give each its own host name or port in advertised.listeners, and restart them"}},
			Nodes: c.advertisers(b.Address),
		}
		if isLocalOnly(b) {
			f.Why += ", a loopback address that leads each machine to itself"
		}
		f.Why += fmt.Sprintf("; looking for broker %d there: %s", b.ID, cmp.Or(b.ProbeError, b.LeadsTo+" responds"))
		out = append(out, f)
	}
	return out
}

// addressFault explains a silent broker by its advertised address, if that is the likely cause.
func (c *Cluster) addressFault(b Broker) (Finding, bool) {
	correct := Cure{What: fmt.Sprintf("correct advertised.listeners of broker %d, and restart it", b.ID)}
	f := Finding{Severity: Broken}
	switch {
	case b.State != admin.Silent:
		return Finding{}, false
	case b.LeadsTo != "":
		f.Title = fmt.Sprintf("the address of broker %d leads to another node", b.ID)
		f.Why = fmt.Sprintf("it advertises %q, where %s responds", b.Address, b.LeadsTo)
		f.Cures = []Cure{
			{What: "if HAProxy holds that address, check that the broker runs and that the proxy reaches its weir.metrics.listener"},
			{What: "if the broker has just moved, wait for DNS to follow"},
			correct,
		}
	case b.Unresolved:
		f.Title = fmt.Sprintf("the host name of broker %d cannot be resolved", b.ID)
		f.Why = fmt.Sprintf("it advertises %q, and looking that name up fails on this machine (%s)", b.Address, b.ProbeError)
		f.Cures = []Cure{{What: "add the name to DNS"}, correct}
		if !b.Fetches {
			f.Cures[0].What += "; if it exists only while the broker runs, as a pod's does, start the broker"
		}
	case b.Rejection != "":
		return Finding{}, false
	case isLocalOnly(b) && slices.ContainsFunc(c.Brokers, func(o Broker) bool { return o.Alive() && !isLocalOnly(o) }),
		isLocalOnly(b) && b.Fetches && b.Refuses && len(c.Living()) == 0:
		f.Title = fmt.Sprintf("broker %d advertises an address that is valid only on its own machine", b.ID)
		f.Why = fmt.Sprintf("it does not respond at %q from here (%s)", b.Address, b.ProbeError)
		f.Cures = []Cure{correct}
	case b.Fetches:
		f.Title = fmt.Sprintf("broker %d runs, but cannot be reached at its address", b.ID)
		f.Why = fmt.Sprintf("it advertises %q, where a request from here fails (%s)", b.Address, b.ProbeError)
		f.Cures = []Cure{
			{What: "check the firewall and the published ports, and its log for a limit on connections"},
			{What: "if HAProxy should hold that address, run weir cluster haproxy again and reload the proxy"},
			correct,
		}
		f.Cures = append(f.Cures, c.offerDrain(b.ID)...)
		f.Cures = append(f.Cures, c.offerStop(b.ID)...)
	default:
		return Finding{}, false
	}
	if b.Fetches {
		f.Why += "; the controller keeps hearing from it, so it has not died"
	}
	return f, true
}

func isLocalOnly(b Broker) bool {
	host, _, err := net.SplitHostPort(b.Address)
	return err == nil && config.LocalOnly(host)
}
