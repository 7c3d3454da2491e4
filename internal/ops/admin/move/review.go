package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// LargeCopy is the bytes that take a minute at the default throttle. They should not be copied without one.
const LargeCopy = 60 * balance.DefaultRate

// Review is balance.Review in words. The commands and the console show it with every plan.
type Review struct {
	Warnings []string // these need consent
	Notes    []string
	Applies  int64 // the highest rate at which a copy will really run; 0: no throttle

	dirs  map[balance.Replica]string // the disks to request
	harms map[string][]harm          // by warning
}

// harm is one thing that a warning is about. A later plan words its warnings differently, although it may only have
// fewer of the same harms.
type harm struct {
	cause     string
	partition balance.ID
}

func (r Review) listHarms(warning string) []harm {
	if harms := r.harms[warning]; harms != nil {
		return harms
	}
	return []harm{{cause: warning}}
}

// warnOf adds a warning about one cause of harm to some partitions.
func (r *Review) warnOf(cause string, partitions []balance.ID, warning string) {
	r.Warnings = append(r.Warnings, warning)
	for _, id := range partitions {
		r.harms[warning] = append(r.harms[warning], harm{cause, id})
	}
}

func (r *Review) notef(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

func (r *Review) warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// DescribePace returns the end of a sentence about the copies.
func (r Review) DescribePace() string {
	if r.Applies == 0 {
		return "without a throttle"
	}
	return fmt.Sprintf("at up to %s/s per broker", cli.Size(r.Applies))
}

// Review reads the configs that matter to a plan, and judges it. What it cannot read becomes a note.
func (e *Engine) Review(ctx context.Context, model *balance.Cluster, p Plan) Review {
	return e.review(ctx, model, p, false)
}

// ReviewRun is Review for the plan of a Run, which replaces the rate of an unfinished one.
func (e *Engine) ReviewRun(ctx context.Context, model *balance.Cluster, p Plan) Review {
	return e.review(ctx, model, p, true)
}

func (e *Engine) review(ctx context.Context, model *balance.Cluster, p Plan, isRun bool) Review {
	changed := slices.DeleteFunc(slices.Clone(p.Moves), func(m balance.Move) bool { return isSameSet(m.From, m.To) })
	c := *model
	unread := e.ReadMinISR(ctx, &c, changed)
	l, defaults, err := e.ReadLedger(ctx)
	if err == nil {
		c.Throttles.Defaults = maps.Clone(defaults)
		c.Throttles.Brokers = e.readBrokerConfigs(ctx, listCopyingBrokers(model, p))
	} else if p.Rate > 0 || !client.IsUnauthorized(err) {
		unread = append(unread, fmt.Sprintf("The throttles that are set could not be checked: %v.", err))
	}
	for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
		if isRun && !l.RunRecord.ForeignRate(defaults, side) {
			delete(c.Throttles.Defaults, side.RateKey())
		}
	}
	r := Judge(&c, p.intent(), l)
	r.Notes = append(r.Notes, unread...)
	var tiered int64
	for _, m := range changed {
		if skipsRemote(c.Throttles, m.Topic, m.Adding()) {
			tiered += m.Copied()
		}
	}
	if tiered > 0 {
		r.notef("Sizes and times are upper limits: of %s in tiered topics, "+
			"only what is not yet in remote storage is copied.", cli.Size(tiered))
	}
	return r
}

// listCopyingBrokers leaves out the old replicas that do not lead, because one may be on a sick broker that is leaving.
func listCopyingBrokers(c *balance.Cluster, p Plan) (ids []int32) {
	receivers := map[balance.ID][]int32{}
	for _, m := range p.Moves {
		receivers[m.ID] = m.Adding()
	}
	flows := Plan{DirMoves: p.DirMoves}.listFlows()
	for _, partition := range c.Partitions {
		flows = append(flows, balance.ListFlows([]int32{partition.Leader}, receivers[partition.ID])...)
	}
	return listBrokers(flows)
}

// ReadMinISR gives a model the configs of the topics that move. It returns a note if it cannot read them all.
func (e *Engine) ReadMinISR(ctx context.Context, c *balance.Cluster, moves []balance.Move) (notes []string) {
	topics, err := e.readTopicSettings(ctx, listTopics(moves))
	c.Throttles.Topics = topics
	if err != nil {
		return []string{fmt.Sprintf("%s could not be checked: %v.", minISRKey, err)}
	}
	return nil
}

func (p Plan) intent() balance.Intent {
	in := balance.Intent{Moves: p.Moves, Dirs: map[balance.Replica]string{}, Rate: p.Rate, DiskRate: p.Rate}
	for _, m := range p.DirMoves {
		in.Dirs[m.Replica] = m.To
	}
	return in
}

// Judge is the pure part of a review. The ledger tells whose the rates are.
func Judge(c *balance.Cluster, in balance.Intent, l moving.Ledger) Review {
	found := c.Review(in)
	r := Review{Applies: cmp.Or(found.Fastest, in.Rate), dirs: found.Dirs, harms: map[string][]harm{}}
	for _, s := range found.Shortages {
		cause := fmt.Sprintf("broker %d lacks disk space", s.Broker)
		r.warnOf(cause, s.Partitions, fmt.Sprintf("%s: %s must be copied for %s, and %s has %s free, "+
			"of which moves may use 90%%; a full disk refuses writes",
			cause, cli.Size(s.Need), cli.Some(s.Partitions), s.Dir, cli.Size(s.Free)))
	}
	for _, flaw := range slices.Sorted(maps.Keys(found.Flaws)) {
		r.warnOf(string(flaw), found.Flaws[flaw], fmt.Sprintf("%s: %s", flaw, cli.Some(found.Flaws[flaw])))
	}
	r.explainWrites(c, in.Moves)
	r.explainDirs()
	r.explainRates(found, in, l)
	return r
}

// explainWrites says when a new replication factor leaves no replica to spare.
func (r *Review) explainWrites(c *balance.Cluster, moves []balance.Move) {
	factors := map[balance.ID]int{}
	for _, p := range c.Partitions {
		factors[p.ID] = len(p.Target())
	}
	resized := slices.IndexFunc(moves, func(m balance.Move) bool { return len(m.To) != factors[m.ID] })
	if resized < 0 {
		return
	}
	m := moves[resized]
	value := c.Throttles.Topics[m.Topic][minISRKey]
	minISR, _ := strconv.Atoi(value) // 0 if it is unknown
	if len(m.To) <= minISR && value != meaning.BuiltInMinISR {
		r.notef("With %s=%d, writes will fail while any one replica is down.", minISRKey, minISR)
	}
}

func (r *Review) explainDirs() {
	for _, request := range balance.NewDirRequests(r.dirs) {
		var places []string
		for _, dir := range request.Request.Dirs {
			var ids []balance.ID
			for _, id := range request.Partitions {
				if r.dirs[balance.Replica{ID: id, Broker: request.Broker}] == dir.Dir {
					ids = append(ids, id)
				}
			}
			places = append(places, fmt.Sprintf("%s gets %s", dir.Dir, cli.Some(ids)))
		}
		r.notef("Not every disk of broker %d has enough space, so %s.", request.Broker, strings.Join(places, "; "))
	}
}

func (r *Review) explainRates(found balance.Review, in balance.Intent, l moving.Ledger) {
	asked := cmp.Or(in.Rate, in.DiskRate)
	for _, same := range groupRates(found.Overrides) {
		text := explainOverride(same, asked, l.HasSet(same[0]))
		if asked > 0 && same[0].Bytes > asked {
			r.warnf("The copies will be faster than %s/s. %s", cli.Size(asked), text)
		} else {
			r.notef("%s", text)
		}
	}
	for _, same := range groupRates(found.Replaced) {
		r.notef("Until the moves end, the throttle replaces the %s/s in the configuration file of %s.",
			cli.Size(same[0].Bytes), nameBrokers(listOwners(same)))
	}
	if found.Seconds >= time.Minute.Seconds() && found.Slowest > 0 {
		r.notef("At %s/s, copying takes at least %s. It never ends if producers write faster than that.",
			cli.Size(found.Slowest), amount.Roughly(found.Seconds))
	}
}

// groupRates splits sorted rates into those that have the same value and source.
func groupRates(rates []balance.Rate) (groups [][]balance.Rate) {
	for i, rate := range rates {
		if i == 0 || rate.Bytes != rates[i-1].Bytes || rate.Source != rates[i-1].Source {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], rate)
	}
	return groups
}

func listOwners(rates []balance.Rate) (ids []int32) {
	for _, rate := range rates {
		ids = append(ids, rate.Broker)
	}
	return slices.Compact(ids)
}

// explainOverride says whose a rate is, and how to change it.
func explainOverride(same []balance.Rate, asked int64, isOfMoves bool) string {
	applies := "and applies instead"
	if asked == 0 {
		applies = "and applies"
	}
	text := fmt.Sprintf("A throttle of %s/s is set already", cli.Size(same[0].Bytes))
	owners := listOwners(same)
	var keys []string
	for _, rate := range same {
		keys = append(keys, rate.Side.RateKey())
	}
	where, entity := "for the whole cluster", "--entity-default"
	switch {
	case isOfMoves:
		return fmt.Sprintf("%s for other moves, %s; weir move throttle changes it for all.", text, applies)
	case same[0].Source == balance.InFile:
		return fmt.Sprintf("%s in the configuration file of %s, %s.", text, nameBrokers(owners), applies)
	case same[0].Source == balance.OnBroker && len(owners) == 1:
		where, entity = "on "+nameBrokers(owners), fmt.Sprint("--entity-name ", owners[0])
	case same[0].Source == balance.OnBroker:
		where, entity = "on "+nameBrokers(owners), "--entity-name BROKER"
	}
	return fmt.Sprintf("%s %s, %s. While the moves run, weir move throttle changes it. If nobody needs it, remove it: "+
		"weir configs --alter --entity-type brokers %s --delete-config %s",
		text, where, applies, entity, strings.Join(slices.Compact(slices.Sorted(slices.Values(keys))), ","))
}

// RequestDirs tells the brokers which disks a review has chosen, for moves that another tool is about to start.
func (e *Engine) RequestDirs(ctx context.Context, r Review) error { return e.requestDirs(ctx, r.dirs) }
