package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

const cordonKey = "cordoned.log.dirs"

// CancelRun ends the cluster's unfinished run, whichever process drives it.
func CancelRun(ctx context.Context, env *cli.Env, c *client.Client, connectFlags string) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	e.hint = env.Hint
	return newRunner(e, Run{Env: env, ConnectFlags: connectFlags}).takeOverAndCancel(ctx)
}

func (r *runner) takeOverAndCancel(ctx context.Context) error {
	s, err := r.readState(ctx)
	if err != nil {
		return err
	}
	if s.Empty() {
		r.releaseBrokerRates(ctx) // the run may have been killed just before that
		r.Env.Errorf("nothing to cancel")
		return nil
	}
	if err := r.commit(ctx, s.Claim(r.owner, s.Leaving), nil); err != nil {
		return err
	}
	return r.cancel(ctx)
}

// leftovers is the error of a cancellation that has undone everything but these things.
type leftovers []string

func (l leftovers) Error() string { return strings.Join(l, "\n") }

// cancel reverts the running moves and removes the run's throttles and cordons. Finished moves stay.
func (r *runner) cancel(ctx context.Context) error {
	var s state
	err := r.whileOwner(ctx, func(now state) error {
		s = now
		return nil
	})
	if err != nil {
		return err
	}
	moves := s.listMoves()
	refusal := r.cancelReassignments(ctx, moves)
	if refusal != nil && !errors.Is(refusal, errNoOldReplica) {
		return refusal
	}
	// The throttles go first, because a cordoned broker may hang. This also notices a new owner, who needs the cordons.
	if err := r.release(ctx); err != nil {
		return err
	}
	var left leftovers
	if refusal != nil {
		if err := r.keepThrottled(ctx, moves); err != nil {
			return err
		}
		left = append(left, refusal.Error()+"; that move goes on with its throttle, and weir move list shows it")
	}
	left = append(left, r.liftCordons(ctx, s.Cordons)...)
	if len(s.Cordons) > 0 {
		r.restoreOrder(ctx, moves, uncordonTimeout)
	} else {
		r.restoreOrder(ctx, moves, 0)
	}
	if _, err := r.closeJournal(ctx); err != nil {
		return err
	}
	r.Env.Errorf("cancelled; finished moves stay and the throttles of this run are removed. " +
		"--execute continues from here")
	if len(left) > 0 {
		return left
	}
	for _, c := range s.Cordons {
		r.Env.Errorf("the run's cordon of broker %d is lifted", c.Broker)
	}
	return nil
}

// keepThrottled records the moves that could not be cancelled as if weir move had started them.
func (r *runner) keepThrottled(ctx context.Context, moves []balance.Move) error {
	return retry(ctx, func() error {
		now, err := r.readPartitions(ctx, moves)
		if err != nil {
			return err
		}
		running := slices.DeleteFunc(slices.Clone(moves), func(m balance.Move) bool { return !m.Running(now[m.ID]) })
		return r.throttle(ctx, Plan{Moves: running, Rate: cmp.Or(r.Plan.Rate, balance.DefaultRate)})
	})
}

// cordon keeps new partitions off a live broker.
func (r *runner) cordon(ctx context.Context, s state, id int32) error {
	res, err := r.c.Configs(ctx, false, client.BrokerResource(id))
	if err != nil {
		return err
	}
	for _, c := range res[0].Configs {
		if c.Name != cordonKey || c.Value == nil {
			continue
		}
		entry := balance.Cordon{Broker: id}
		if c.Source == kmsg.ConfigSourceDynamicBrokerConfig {
			entry.Before = *c.Value
		}
		if !slices.ContainsFunc(s.Cordons, func(c balance.Cordon) bool { return c.Broker == id }) {
			if err := r.commit(ctx, []balance.Edit{entry.Record()}, nil); err != nil {
				return err
			}
		}
		return r.c.Alter(ctx, client.BrokerResource(id), client.Set(cordonKey, "*"))
	}
	return fmt.Errorf("it does not support %s", cordonKey)
}

// liftCordons returns those that stay, because only a running broker accepts a change of its own configs.
func (r *runner) liftCordons(ctx context.Context, cordons []balance.Cordon) (left leftovers) {
	for _, c := range cordons {
		if err := r.liftCordon(ctx, c); err != nil {
			left = append(left, fmt.Sprintf("broker %d stays cordoned (%v); once it runs:\n  %s",
				c.Broker, err, r.formatUncordon(c)))
		}
	}
	return left
}

func (r *runner) liftCordon(ctx context.Context, c balance.Cordon) error {
	ctx, cancel := context.WithTimeout(ctx, slowTimeout)
	defer cancel()
	change := client.Set(cordonKey, c.Before)
	if c.Before == "" {
		change = client.Unset(cordonKey)
	}
	return retry(ctx, func() error {
		if len(r.keepLive(ctx, []int32{c.Broker})) == 0 {
			return finalError{errors.New("it is down")}
		}
		return r.c.Alter(ctx, client.BrokerResource(c.Broker), change)
	})
}

// formatUncordon returns the command line that undoes a cordon.
func (r *runner) formatUncordon(c balance.Cordon) string {
	line := fmt.Sprintf("weir configs %s --alter --entity-type brokers --entity-name %d", r.ConnectFlags, c.Broker)
	if c.Before == "" {
		return line + " --delete-config " + cordonKey
	}
	return line + " --add-config " + cli.Quote(cordonKey+"=["+c.Before+"]")
}
