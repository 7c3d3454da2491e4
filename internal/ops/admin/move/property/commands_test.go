package property

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/test/harness/modelcluster"
)

// The origins of moves.
const (
	byMove         = "move"
	byDiskMove     = "move --to-dir"
	byRebalance    = "rebalance"
	byDecommission = "decommission"
	bySetReplicas  = "set-replicas"
	byBalancer     = "automatic balancing"
)

// The other commands.
const (
	cancelsMove = "move cancel"
	cancelsRun  = "rebalance --cancel"
	waits       = "move wait"
)

// immortal is a number of changes after which no command is killed.
const immortal = -1

// command is a process. Once it is killed, none of its requests reaches the cluster.
type command struct {
	name, kind string
	ctx        context.Context
	interrupt  context.CancelFunc
	client     *client.Client
	env        *cli.Env
	printed    strings.Builder

	writesLeft int // it is killed in place of the change after these
	isKilled   bool
	hasEnded   bool
}

// mayLeaveRun reports whether the operator knows that a run may be unfinished.
func (c *command) mayLeaveRun() bool {
	switch c.kind {
	case byRebalance, byDecommission, cancelsRun, cancelsMove:
		return c.isKilled || strings.Contains(c.printed.String(), "may remain")
	}
	return false
}

func (w *world) admit(clientID string, req kmsg.Request) bool {
	if req.Key() == kmsg.ApiVersions.Int16() { // a client probes servers under another name
		return true
	}
	c := w.commands[slices.IndexFunc(w.commands, func(c *command) bool { return c.name == clientID })]
	switch kmsg.Key(req.Key()) {
	case kmsg.AlterPartitionAssignments, kmsg.AlterReplicaLogDirs:
		w.started[c.kind]++
		fallthrough
	case kmsg.IncrementalAlterConfigs, kmsg.ElectLeaders:
		c.isKilled = c.isKilled || c.writesLeft == 0
		c.writesLeft--
	default:
	}
	return !c.isKilled
}

// drawLife has a quarter of the commands killed between two of their first changes.
func (w *world) drawLife() int {
	if w.dice.IntN(4) > 0 {
		return immortal
	}
	return w.dice.IntN(10)
}

func (w *world) start(kind, args string, writes int, run func(*command) error) {
	c := &command{kind: kind, name: fmt.Sprint("command-", len(w.commands)), writesLeft: writes}
	c.env = &cli.Env{Stdout: &c.printed, Stderr: &c.printed}
	c.ctx, c.interrupt = context.WithCancel(context.Background())
	var err error
	c.client, err = client.Connect(client.Options{Bootstrap: w.Bootstrap(), Name: c.name})
	if err != nil {
		w.Fatal(err)
	}
	w.Do(func(s *modelcluster.State) {
		s.Logf("%s: %s %s", c.name, kind, args)
		w.commands = append(w.commands, c)
	})
	// Each acts at moments of its own, because no review can know of a move that begins between it and its start.
	offset := time.Duration(len(w.commands)) * time.Microsecond
	go func() {
		clock.Sleep(c.ctx, clock.System{}, offset)
		err := run(c)
		c.client.Close()
		w.Do(func(s *modelcluster.State) { w.noteEnd(s, c, err) })
	}()
}

// noteEnd takes note of what a command has left to the operator.
func (w *world) noteEnd(s *modelcluster.State, c *command, err error) {
	c.hasEnded = true
	c.interrupt()
	said := fmt.Sprint(c.printed.String(), err)
	if c.isKilled {
		s.Logf("%s was killed", c.name)
		said = ""
	} else {
		lines := slices.DeleteFunc(strings.Split(said, "\n"), func(l string) bool {
			return strings.HasPrefix(l, "moves: ")
		})
		s.Logf("%s has ended: %s", c.name, strings.Join(lines, " | "))
	}
	w.needsWait = w.needsWait || c.isKilled || strings.Contains(said, "weir move wait") ||
		strings.Contains(said, "weir move list")
	for _, id := range w.brokers {
		isNamed := strings.Contains(said, fmt.Sprintf("--entity-name %d --delete-config cordoned.log.dirs", id))
		if isNamed && s.IsCordoned(id) {
			w.cordoned[id] = true
		}
	}
}

// pass is Pass that also stops the processes of killed commands.
func (w *world) pass(seconds int) {
	for range seconds {
		var killed []*command
		w.Do(func(*modelcluster.State) {
			killed = slices.DeleteFunc(slices.Clone(w.commands), func(c *command) bool {
				return !c.isKilled || c.hasEnded || c.ctx.Err() != nil
			})
		})
		for _, c := range killed {
			c.interrupt()
			c.client.Close()
		}
		w.Pass(1)
	}
}

func (w *world) listRunning() []*command {
	return slices.DeleteFunc(slices.Clone(w.commands), func(c *command) bool { return c.hasEnded })
}

func (w *world) awaitCommands() {
	w.await("all commands end", func(*modelcluster.State) bool { return len(w.listRunning()) == 0 })
}

func (w *world) killCommand(s *modelcluster.State) {
	if running := w.listRunning(); len(running) > 0 {
		c := pick(w.dice, running)
		s.Logf("%s is killed", c.name)
		c.isKilled = true
	}
}

func (w *world) interruptCommand(s *modelcluster.State) {
	if running := w.listRunning(); len(running) > 0 {
		c := pick(w.dice, running)
		s.Logf("%s is interrupted", c.name)
		c.interrupt()
	}
}

func (w *world) drawRate() int64 { return (1 + w.dice.Int64N(4)) * megabyte / 2 }

func (w *world) drawPartition() (p balance.Partition) {
	w.Do(func(s *modelcluster.State) { p = pick(w.dice, s.Partitions()) })
	return p
}

// decline plays an operator who accepts every warning but that of a full disk.
func decline(r move.Review) error {
	isShortage := func(w string) bool { return strings.Contains(w, "lacks disk space") }
	if i := slices.IndexFunc(r.Warnings, isShortage); i >= 0 {
		return errors.New("declined: " + r.Warnings[i])
	}
	return nil
}

func (w *world) moveToBroker() {
	p := w.drawPartition()
	r := move.Request{Topic: p.Topic, From: []int32{pick(w.dice, p.Replicas)}}
	if w.dice.IntN(2) == 0 {
		r = move.Request{Topic: p.Topic, Partitions: []int32{p.Partition}, To: w.drawSome(w.brokers, len(p.Target()))}
	}
	w.startMove(byMove, r)
}

func (w *world) moveToDisk() {
	p := w.drawPartition()
	from := []int32{pick(w.dice, p.Replicas)}
	r := move.Request{Topic: p.Topic, Partitions: []int32{p.Partition}, From: from, Dir: "/d0"}
	w.Do(func(s *modelcluster.State) {
		if s.FindDir(balance.Replica{ID: p.ID, Broker: r.From[0]}) == r.Dir {
			r.Dir = "/d1"
		}
	})
	w.startMove(byDiskMove, r)
}

func (w *world) startMove(kind string, r move.Request) {
	r.Rate = w.drawRate()
	noWait := w.dice.IntN(5) == 0
	w.start(kind, fmt.Sprintf("%+v, --no-wait=%t", r, noWait), w.drawLife(), func(c *command) error {
		plan, err := move.Propose(c.ctx, c.client, r)
		if err = errors.Join(err, decline(plan.Review)); err != nil || plan.Empty() {
			return err
		}
		if noWait {
			c.env.Errorf("weir move wait removes the throttle")
			return plan.Start(c.ctx, c.client)
		}
		if err := plan.Run(c.ctx, c.client, nil); err != nil {
			return err
		}
		w.Do(func(s *modelcluster.State) { w.checkReleased(s, plan) })
		return nil
	})
}

// checkReleased does not leave it to the controller or a later command to remove the throttles of a finished plan.
func (w *world) checkReleased(s *modelcluster.State, plan move.Plan) {
	l, err := moving.Read(s.Image.Configs(image.ResourceBroker, ""))
	if err != nil {
		w.Error(err)
	}
	for _, m := range plan.Moves {
		isOwn := func(c moving.Copy) bool { return c.ID == m.ID && slices.Equal(c.To, m.To) }
		if slices.ContainsFunc(l.Copies, isOwn) && !s.Partition(m.ID).Reassigning() {
			w.Errorf("the command has finished the move of %s, and left its throttle", m.ID)
		}
	}
}

func (w *world) setReplicas() {
	topic, factor := w.drawPartition().Topic, 1+w.dice.IntN(3)
	w.start(bySetReplicas, fmt.Sprint(topic, " ", factor), w.drawLife(), func(c *command) error {
		_, plan, err := rebalance.PlanFactor(c.ctx, c.client, topic, factor)
		if err = errors.Join(err, decline(plan.Review)); err != nil || plan.Empty() {
			return err
		}
		return plan.Start(c.ctx, c.client)
	})
}

func (w *world) rebalance() { w.startRun(nil, w.drawLife()) }

// decommission resumes an unfinished one, if there is one.
func (w *world) decommission() {
	leaving := []int32{pick(w.dice, w.brokers)}
	w.Do(func(s *modelcluster.State) {
		if j := w.readRunRecord(s); len(j.Leaving) > 0 {
			leaving = j.Leaving
		}
	})
	w.startRun(leaving, w.drawLife())
}

func (c *command) observe() move.Observer {
	return move.Observer{
		Notify:  func(e move.Event) { c.env.Errorf("%s", e.Text) },
		Confirm: func(context.Context, []string) error { return nil },
	}
}

// startRun accepts every warning, as with --yes, because a run leaves out what does not fit.
func (w *world) startRun(leaving []int32, writes int) {
	o := rebalance.Options{Leaving: leaving, Rate: w.drawRate(), Tolerance: balance.DefaultTolerance}
	o.IgnoreTraffic = w.dice.IntN(2) == 0
	kind := byRebalance
	if len(leaving) > 0 {
		kind = byDecommission
	}
	w.start(kind, fmt.Sprint(leaving, " at ", o.Rate), writes, func(c *command) error {
		p, err := rebalance.Propose(c.ctx, c.client, o)
		if err != nil {
			return err
		}
		if err := p.Execute(c.ctx, c.client, o, c.observe()); err != nil {
			return err
		}
		w.Do(func(s *modelcluster.State) {
			for _, id := range leaving {
				if n := s.Image.NumReplicasOn(id); n > 0 {
					w.Errorf("%s has succeeded, but broker %d has %d replicas", c.name, id, n)
				}
			}
		})
		return nil
	})
}

func (w *world) cancelMove() {
	choice := w.dice.IntN(1000)
	w.start(cancelsMove, "", w.drawLife(), func(c *command) error {
		l, err := move.List(c.ctx, c.client)
		if err != nil || len(l.Moves) == 0 {
			return err
		}
		m := l.Moves[choice%len(l.Moves)]
		c.env.Errorf("%s of %q", m.Partition, m.StartedBy)
		return move.Cancel(c.ctx, c.client, []move.Running{m})
	})
}

func (w *world) cancelRun() { w.cancelRunWith(w.drawLife()) }

func (w *world) cancelRunWith(writes int) {
	w.start(cancelsRun, "", writes, func(c *command) error { return move.CancelRun(c.ctx, c.client, "", c.observe()) })
}

func (w *world) waitForMoves() {
	w.start(waits, "", immortal, func(c *command) error { return move.Wait(c.ctx, c.client, nil) })
}
