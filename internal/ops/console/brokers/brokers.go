// Package brokers is the console's pages about brokers, and about moving replicas between them.
//
//	brokers.go  all brokers
//	broker.go   one broker: whether it is safe to stop, its disks and replicas
//	forecast.go when its disks will be full, and what fills them
//	config.go   its configuration
//	drain.go    slow and drained brokers, and the changes that drain and return one
//	plan.go     the forms and previews of rebalance and decommission
//	job.go      a run, which outlives the request that starts it
//	moves.go    the page of all moves, and a run's progress and cancellation
//	running.go  the list of moves, and their cancellation
//	throttle.go the throttle in forms, and changing that of running moves
//	subject.go  the partition or topic that a form is about
//	moveform.go the form that moves it
//	moveplan.go the plan and preview of that move
//	movejob.go  the move itself, which also outlives its request
//	leader.go   choosing a partition's leader
package brokers

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	clientload "weir/internal/ops/admin/load"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

const (
	listPath         = "/brokers"
	safePath         = "/brokers/safe-to-stop"
	configPath       = "/brokers/config"
	configurePath    = "/brokers/configure"
	rebalancePath    = "/brokers/rebalance"
	decommissionPath = "/brokers/decommission"
	drainPath        = "/brokers/drain"
	returnPath       = "/brokers/return"
	movesPath        = web.MovesPath
	cancelPath       = "/brokers/cancel"
	cancelMovePath   = "/brokers/cancel-move"
	throttlePath     = "/brokers/throttle"

	refresh       = 2 * time.Second
	brokerTimeout = 3 * time.Second
)

// Register adds the pages.
func Register(r *web.Router) {
	r.Page(listPath, listPage)
	r.Page(web.BrokerPath, brokerPage)
	r.Region(safePath, safeRegion)
	r.Page(configPath, configPage)
	r.Change(configurePath, configureForm, planConfigure)
	r.Page(movesPath, movesPage)
	r.Change(rebalancePath, rebalanceForm, planRebalance)
	r.Change(decommissionPath, decommissionForm, planDecommission)
	r.Change(drainPath, nil, planDrain)
	r.Change(returnPath, nil, planReturn)
	r.Change(cancelPath, nil, planCancel)
	r.Change(web.MovePath, moveForm, planMove)
	r.Change(web.LeaderPath, leaderForm, planLeader)
	r.Change(cancelMovePath, nil, planCancelMoves)
	r.Change(throttlePath, throttleForm, planThrottle)
}

// offerMoves returns a control that starts or cancels replica moves, if the viewer may use it.
func offerMoves(r *web.Request, control g.Node) g.Node {
	return r.Offer(control, web.OnCluster(kmsg.ACLOperationAlter))
}

// unlessDenied drops the error of an optional part that the viewer may not see.
func unlessDenied(err error) error {
	if web.IsDenied(err) {
		return nil
	}
	return err
}

func crumbs() []ui.Link { return []ui.Link{{Label: "Brokers", URL: listPath}} }

func brokerLink(id int32) g.Node {
	return ui.NameLink(web.BrokerURL(id), "Broker "+ui.ID(id))
}

// snapshot waits until a broker has described the cluster or an attempt has failed.
func snapshot(r *web.Request) (*watch.Snapshot, error) {
	for {
		s, err := watch.Current(r.Ctx, r.Identity)
		switch {
		case err != nil:
			return nil, err
		case !s.At.IsZero():
			return s, nil
		case s.Err != nil:
			return nil, r.Client.Explain("describeCluster", s.Err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func describeLogSize(s *watch.Snapshot, b admin.Broker) string {
	if slices.Contains(s.Measuring, b.ID) {
		return "…"
	}
	return ui.SizeOrDash(b.Bytes)
}

func stateBadge(state admin.BrokerState) g.Node {
	switch state {
	case admin.Up:
		return ui.Badge(ui.Good, "Up")
	case admin.Silent:
		return ui.Badge(ui.Warn, "Not responding")
	default:
		return ui.Badge(ui.Bad, "Down")
	}
}

type load struct {
	replicas  int
	leaders   int
	preferred int
	joining   int // these do not count as out of sync
	outOfSync int
	spared    int // of those that are out of sync
}

func loads(s *watch.Snapshot) map[int32]load {
	all := map[int32]load{}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		for position, id := range p.Replicas {
			l := all[id]
			l.replicas++
			if role := s.DetailedRole(*p, id); role == admin.Leader {
				l.leaders++
			} else if role == watch.Spared {
				l.outOfSync++
				l.spared++
			} else if role == watch.Joining {
				l.joining++
			} else if role != admin.InSync {
				l.outOfSync++
			}
			if position == 0 {
				l.preferred++
			}
			all[id] = l
		}
	}
	return all
}

type dir = kmsg.DescribeLogDirsResponseDir

// readDirs describes a broker's log directories with the given replicas, or with all for nil.
func readDirs(ctx context.Context, c *client.Client, id int32, replicas map[string][]int32) ([]dir, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	resp, err := admin.ReadLogDirs(ctx, c, id, replicas)
	if resp == nil {
		return nil, err
	}
	return resp.Dirs, web.Needs(err, "DESCRIBE on the cluster")
}

type disks struct {
	dirs     []dir
	err      error
	forecast clientload.Forecast
}

func readAllDisks(r *web.Request, s *watch.Snapshot) (map[int32]*disks, error) {
	withForecasts := mayReadForecasts(r)
	return web.Cached(r, "brokers.disks", 2*refresh, func(ctx context.Context, c *client.Client) (map[int32]*disks, error) {
		all := map[int32]*disks{}
		var wg sync.WaitGroup
		for _, b := range s.Brokers {
			if b.State == admin.Up {
				d := &disks{}
				all[b.ID] = d
				wg.Go(func() { d.dirs, d.err = readDirs(ctx, c, b.ID, map[string][]int32{}) })
				if withForecasts {
					wg.Go(func() { d.forecast = clientload.ReadForecasts(ctx, c, []int32{b.ID}, brokerTimeout)[b.ID] })
				}
			}
		}
		wg.Wait()
		return all, nil
	})
}

func usedShare(d dir) float64 {
	if d.TotalBytes <= 0 {
		return 0
	}
	return 1 - float64(d.UsableBytes)/float64(d.TotalBytes)
}

func usage(d dir) g.Node {
	if d.ErrorCode != 0 || d.TotalBytes <= 0 {
		return ui.None()
	}
	tone := ui.Info
	if usedShare(d) >= 0.9 {
		tone = ui.Bad
	}
	return ui.Meter(usedShare(d), 1, tone, ui.Percent(d.TotalBytes-d.UsableBytes, d.TotalBytes)+" of "+ui.Size(d.TotalBytes))
}

func (d *disks) fullest() g.Node {
	switch {
	case d == nil || web.IsDenied(d.err) || d.err == nil && len(d.dirs) == 0:
		return ui.None()
	case d.err != nil:
		return ui.Muted("unknown")
	case slices.ContainsFunc(d.dirs, func(d dir) bool { return d.ErrorCode != 0 }):
		return ui.Badge(ui.Bad, "A disk is offline")
	}
	return ui.Row(usage(slices.MaxFunc(d.dirs, ui.By(usedShare))), renderForecastBadge(d.forecast),
		g.If(slices.ContainsFunc(d.dirs, func(d dir) bool { return d.IsCordoned }), ui.Badge(ui.Neutral, "Cordoned")))
}

func listPage(r *web.Request) (web.Page, error) {
	page := web.Page{Title: "Brokers"}
	s, err := snapshot(r)
	if err != nil {
		return page, err
	}
	brief, cancel := r.Briefly()
	defer cancel()
	all, disksErr := readAllDisks(brief, s)
	runRecord, runRecordErr := readRunRecord(brief, 2*refresh)
	if brief.Ctx.Err() != nil { // still loading: the list is useful without them, and a later refresh has them
		disksErr, runRecordErr = nil, nil
	}
	var diskWarnings g.Group
	for _, b := range s.Brokers {
		if d := all[b.ID]; d != nil && unlessDenied(d.err) != nil && s.SizesErr == nil {
			diskWarnings = append(diskWarnings, web.Incomplete("The disks of broker "+ui.ID(b.ID)+" are not available", d.err))
		}
	}

	var actions []g.Node
	if r.May(web.OnCluster(kmsg.ACLOperationDescribe)) {
		actions = append(actions, ui.ButtonLink(ui.Plain, "Replica moves", movesPath))
	}
	actions = append(actions, offerMoves(r, ui.ButtonLink(ui.Plain, "Rebalance", rebalancePath)),
		offerMoves(r, ui.ButtonLink(ui.Plain, "Decommission", decommissionPath)))
	page.Body = g.Group{ui.PageHeader(ui.Header{Title: page.Title, Actions: actions}), ui.Live("brokers", r.LinkWith(), refresh,
		web.Incomplete("This is the last known state", s.Err),
		web.Incomplete("Sizes and disks are not available", cmp.Or(unlessDenied(s.SizesErr), disksErr)),
		diskWarnings,
		web.Incomplete("Slow and drained brokers may not be marked", unlessDenied(s.ReportsErr)),
		RenderNotices(r, s, s.Brokers...),
		web.Incomplete("An unfinished rebalance would not be shown", unlessDenied(runRecordErr)),
		g.If(!runRecord.Empty(), ui.Notice(ui.Info, describeRun(runRecord.Leaving)+" is unfinished",
			ui.NameLink(movesPath, "Show its progress"))),
		g.If(runRecord.Empty() && len(s.Reassignments) > 0, ui.Notice(ui.Info,
			ui.Count(len(s.Reassignments), "partition")+" moving", ui.NameLink(movesPath, "Show the progress"))),
		ui.Card("", listTable(r, s, all).Render(s.Brokers)),
	)}
	return page, nil
}

func listTable(r *web.Request, s *watch.Snapshot, all map[int32]*disks) ui.Table[admin.Broker] {
	byBroker := loads(s)
	count := func(title string, value func(load) int) ui.Column[admin.Broker] {
		of := func(b admin.Broker) int { return value(byBroker[b.ID]) }
		return ui.Column[admin.Broker]{
			Title: title, Numeric: true, Compare: ui.By(of), Cell: func(b admin.Broker) g.Node { return ui.Text(ui.Number(of(b))) },
		}
	}
	id := func(b admin.Broker) int32 { return b.ID }
	return ui.Table[admin.Broker]{
		URL: r.URL, Noun: "brokers", Sort: "broker", RowID: func(b admin.Broker) string { return ui.ID(b.ID) },
		Columns: []ui.Column[admin.Broker]{
			{Title: "Broker", Compare: ui.By(id), Cell: func(b admin.Broker) g.Node { return brokerLink(b.ID) }},
			{Title: "State", Cell: func(b admin.Broker) g.Node {
				return ui.Row(stateBadge(b.State), renderDrainBadges(s, b))
			}},
			{Title: "Address", Cell: func(b admin.Broker) g.Node { return ui.Name(cmp.Or(b.Address, "not registered")) }},
			{Title: "Rack", Cell: func(b admin.Broker) g.Node { return ui.Name(cmp.Or(b.Rack, "–")) }},
			count("Leaders", func(l load) int { return l.leaders }),
			count("Replicas", func(l load) int { return l.replicas }),
			count("Out of sync", func(l load) int { return l.outOfSync }),
			{
				Title: "Logs", Numeric: true, Compare: ui.By(func(b admin.Broker) int64 { return b.Bytes }),
				Cell: func(b admin.Broker) g.Node { return ui.Text(describeLogSize(s, b)) },
			},
			{Title: "Fullest disk", Wide: true, Cell: func(b admin.Broker) g.Node { return all[b.ID].fullest() }},
		},
	}
}
