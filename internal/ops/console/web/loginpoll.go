package web

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
)

const (
	surveyWidth    = 3           // so that one broker with old metadata cannot vouch for an old password
	loginHeadStart = time.Second // of a broker, before another one is asked too
	// spreadTime is how long a new password may take to reach the brokers that are in service.
	spreadTime = 30 * time.Second
)

// loginPoll asks brokers in turn whether they accept a login. A broker that is behind refuses a new password just as it
// refuses an old one, so a single refusal counts only from a broker that has accepted the login before.
type loginPoll struct {
	logIn    func(ctx context.Context, address string) (brokers []string, err error)
	brokers  []string
	seeds    []string // the last resort, because such an address may lead to another broker each time
	accepted map[string]bool
	next     int
	signedIn time.Time
}

func newLoginPoll(brokers, seeds []string, logIn func(context.Context, string) ([]string, error)) *loginPoll {
	return &loginPoll{
		logIn: logIn, brokers: brokers, seeds: seeds, accepted: map[string]bool{},
		next: rand.N(max(1, len(brokers))), signedIn: time.Now(),
	}
}

// listCandidates begins with another broker each time.
func (p *loginPoll) listCandidates() []string {
	p.next = (p.next + 1) % max(1, len(p.brokers))
	isBroker := func(seed string) bool { return slices.Contains(p.brokers, seed) }
	others := slices.DeleteFunc(slices.Clone(p.seeds), isBroker)
	return slices.Concat(p.brokers[p.next:], p.brokers[:p.next], others)
}

type loginReply struct {
	address string
	brokers []string
	err     error
}

// ask returns nil if the login is valid, ErrRevoked if it is not, and otherwise why that is unknown. It asks width
// brokers at once, and more while none has accepted.
func (p *loginPoll) ask(ctx context.Context, width int) error {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	waiting, known := p.listCandidates(), p.brokers
	replies := make(chan loginReply, len(waiting))
	running := 0
	start := func(count int) {
		for ; count > 0 && len(waiting) > 0; count-- {
			go func(address string) {
				brokers, err := p.logIn(ctx, address)
				replies <- loginReply{address, brokers, err}
			}(waiting[0])
			waiting, running = waiting[1:], running+1
		}
	}
	var isAccepted bool
	var refusal, failure error
	start(max(1, min(width, len(known))))
	for running > 0 {
		select {
		case r := <-replies:
			running--
			switch {
			case r.err == nil:
				isAccepted = true
				p.accepted[r.address] = slices.Contains(known, r.address)
				p.brokers = r.brokers
			case !isRefusedLogin(r.err):
				failure = r.err
			case p.accepted[r.address]:
				return ErrRevoked
			default:
				refusal = r.err
			}
		case <-time.After(loginHeadStart):
			if isAccepted {
				return nil
			}
			if refusal != nil && len(waiting) == 0 && p.hasSpread() {
				return ErrRevoked
			}
		case <-ctx.Done():
			running, waiting, failure = 0, nil, ctx.Err()
		}
		if !isAccepted {
			start(1)
		}
	}
	switch {
	case isAccepted:
		return nil
	case refusal != nil && failure == nil:
		return ErrRevoked
	case refusal != nil && ctx.Err() == nil && p.hasSpread():
		return ErrRevoked
	}
	return cmp.Or(failure, errors.New("no broker's address is known"))
}

func (p *loginPoll) hasSpread() bool { return time.Since(p.signedIn) > spreadTime }

func isRefusedLogin(err error) bool {
	return errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism)
}

// logIn makes one attempt on a new connection, and returns the addresses of the brokers in service.
func (a Access) logIn(ctx context.Context, address string) ([]string, error) {
	a.Bootstrap = address
	c, err := a.Open(kgo.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	resp, err := client.BrokersRequest().RequestWith(ctx, client.Library(c).SeedBrokers()[0])
	if err != nil {
		return nil, err
	}
	return ListAddresses(resp), nil
}

// ListAddresses returns the sorted addresses of the brokers in a response.
func ListAddresses(resp *kmsg.MetadataResponse) []string {
	var addresses []string
	for _, b := range resp.Brokers {
		addresses = append(addresses, net.JoinHostPort(b.Host, ui.ID(b.Port)))
	}
	slices.Sort(addresses)
	return addresses
}
