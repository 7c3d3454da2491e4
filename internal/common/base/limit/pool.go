package limit

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
)

// The parts of a pool's limit that are admitted beyond it.
const (
	reserveDivisor = 4 // for all clients of one principal
	clientDivisor  = 64
	growthDivisor  = 2 // for state that exists and grows
)

// hostDivisor gives the part of the reserve for one principal at one address, since many clients number their client ids. It is a
// part of what the other hosts have left, so n hosts that leak together stop at 1/(n+3) each, and a newcomer still finds room.
const hostDivisor = 4

// othersDivisor gives the part of other principals' loans by which a principal's reserve shrinks. So a principal that
// is alone has the whole reserve, each leaves half of what it found to the next, and all together borrow at most two.
const othersDivisor = 2

// maxClientIDBytes bounds what an account keeps of a client id.
const maxClientIDBytes = 128

// Client is the sender of a request that creates state.
type Client struct{ Principal, Address, ID string }

func (c Client) String() string {
	return fmt.Sprintf("%s at %s, client id %s", c.Principal, c.Address, c.ID)
}

type clientKey struct{}

// WithClient returns a context whose requests are made for c.
func WithClient(ctx context.Context, c Client) context.Context {
	return context.WithValue(ctx, clientKey{}, c)
}

// ClientOf returns the client of WithClient. Work that the node does for itself or for another node has none.
func ClientOf(ctx context.Context) (Client, bool) {
	c, ok := ctx.Value(clientKey{}).(Client)
	return c, ok
}

// FullError refuses new state.
type FullError struct{ Spec Spec }

func (e *FullError) Error() string {
	return fmt.Sprintf("the broker has reached its limit %s=%d, so %s; see %s", e.Spec.Name, e.Spec.Max, e.Spec.Effect, e.Spec.Setting)
}

// Pool limits state that outlives its client's connection, and whose owner is not stored. Up to the limit it admits everyone
// and records no owners. Beyond it, each client may borrow a little from the reserve of its principal, so the one that
// keeps creating state is refused and the others are not. The limit lists the borrowers as its holders.
// The reserve stays open however far loaded or replicated state exceeds the limit.
// It is safe for concurrent use. A nil Pool admits everything.
type Pool struct {
	limit  *Limit
	spec   Spec
	filled atomic.Bool

	// A host and a principal count with at most their parts in the next sum, or one could use up a reserve by growing.
	mu         sync.Mutex
	accounts   map[Client]int64
	hosts      map[Client]int64 // by principal and address
	principals map[Client]int64
	lent       int64
}

// NewPool registers a limit with a positive maximum and returns its pool.
func NewPool(s *Set, spec Spec) *Pool {
	p := &Pool{
		limit: s.Register(spec), spec: spec,
		accounts: map[Client]int64{}, hosts: map[Client]int64{}, principals: map[Client]int64{},
	}
	p.limit.mu.Lock()
	defer p.limit.mu.Unlock()
	p.limit.describe = p.describeBorrowers
	return p
}

// Add counts state that exists, or with a negative n no longer does. It never refuses.
func (p *Pool) Add(n int64) {
	if p == nil || n == 0 {
		return
	}
	p.limit.Add("", n)
	if n > 0 && p.Used() >= p.spec.Max {
		p.filled.Store(true)
	}
}

// Used returns the sum of what was added.
func (p *Pool) Used() int64 { return p.limit.Status().Used }

// IsAbove reports whether more than a percentage of the limit is in use.
func (p *Pool) IsAbove(percent int64) bool { return p != nil && p.Used() > p.spec.Max/100*percent }

// HasFilled reports whether the use has ever reached the limit. Until then, a hot path need not ask for a single unit.
func (p *Pool) HasFilled() bool { return p != nil && p.filled.Load() }

// Admit decides whether c may create n of new state, which the caller then counts with Add. The loan is nil below the limit.
// The error is a *FullError.
func (p *Pool) Admit(c Client, n int64) (*Loan, error) { return p.admit(c, n, false) }

func (p *Pool) admit(c Client, n int64, grows bool) (*Loan, error) {
	if p == nil {
		return nil, nil
	}
	after, free := p.Used()+n, p.spec.Max
	if grows {
		// The loans of several principals together leave as much room for growth as those of one.
		free += p.spec.Max/growthDivisor + max(p.Lent()-p.part(reserveDivisor), 0)
	}
	if after <= free || free < 0 { // the sum overflows for a limit that nothing reaches
		return nil, nil
	}
	c.ID = c.ID[:min(len(c.ID), maxClientIDBytes)]
	if loan := p.lend(c, n); loan != nil {
		return loan, nil
	}
	p.limit.Report(c.String())
	return nil, &FullError{p.spec}
}

func (p *Pool) lend(c Client, n int64) *Loan {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.capPrincipal(p.principals[c.principal()])
	others := p.lent - own
	held, free := p.hosts[c.host()], p.part(reserveDivisor)-own-others/othersDivisor
	if n > free || held+n > max((free+p.capHost(held))/hostDivisor, 1) || p.accounts[c]+n > p.part(clientDivisor) {
		return nil
	}
	c.ID = strings.Clone(c.ID)
	p.bookLocked(c, n)
	return &Loan{p, c, n}
}

func (p *Pool) part(divisor int64) int64 { return max(p.spec.Max/divisor, 1) }

// capHost returns how much of a host's loans counts as lent.
func (p *Pool) capHost(held int64) int64 { return min(held, p.part(reserveDivisor*hostDivisor)) }

// capPrincipal returns how much of a principal's loans counts as lent.
func (p *Pool) capPrincipal(held int64) int64 { return min(held, p.part(reserveDivisor)) }

func (c Client) host() Client { return Client{Principal: c.Principal, Address: c.Address} }

func (c Client) principal() Client { return Client{Principal: c.Principal} }

func (p *Pool) bookLocked(c Client, n int64) {
	ofHost, ofPrincipal := p.hosts[c.host()], p.principals[c.principal()]
	counted := p.capHost(ofHost+n) - p.capHost(ofHost)
	p.lent += p.capPrincipal(ofPrincipal+counted) - p.capPrincipal(ofPrincipal)
	addOrDelete(p.principals, c.principal(), counted)
	addOrDelete(p.hosts, c.host(), n)
	addOrDelete(p.accounts, c, n)
}

func addOrDelete(m map[Client]int64, c Client, n int64) {
	if m[c] += n; m[c] == 0 {
		delete(m, c)
	}
}

// Lent returns how much of the reserves is in use.
func (p *Pool) Lent() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lent
}

// Loan is what one client has taken from a pool's reserve.
type Loan struct {
	pool   *Pool
	client Client
	amount int64
}

// Return ends the loan, once its state is gone.
func (l *Loan) Return() { l.resize(0) }

func (l *Loan) resize(n int64) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.pool.bookLocked(l.client, n-l.amount)
	l.amount = n
}
