package transactions

import (
	"cmp"
	"math"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func readOngoing(r *web.Request, id string) (txn.Open, error) {
	open, err := txn.DescribeOpen(r.Ctx, r.Client, id)
	if err != nil {
		return txn.Open{}, web.Needs(err, "DESCRIBE on transactional id %s", id)
	}
	if len(open) == 0 || open[0].State != txn.Ongoing {
		return txn.Open{}, web.NotFound("%s has no ongoing transaction any more, so nothing was aborted.", escape.Name(id))
	}
	return open[0], nil
}

// planAbort goes through the coordinator. A marker on one partition would let the producer commit the others.
func planAbort(r *web.Request) (*web.Change, error) {
	o, err := readOngoing(r, r.Value("id"))
	if err != nil {
		return nil, err
	}
	return &web.Change{
		Title: "Abort the transaction of " + o.ID, Action: "Abort and fence", Confirm: o.ID, Back: pagePath,
		Command: r.Command("transactions", append([]string{"forceTerminateTransaction"}, web.Flag("--transactionalId", o.ID)...)...),
		Preview: g.Group{
			ui.Notice(ui.Warn, "The producer is fenced and has to be restarted",
				h.P(g.Text("Its next send or commit fails. The transaction is aborted on all its partitions: consumers that read only "+
					"committed records never see its records, and offsets committed within it are discarded.")),
				h.P(ui.Textf("If you do nothing, the coordinator aborts it once it has been open for %s.", ui.Duration(o.Timeout)))),
			ui.Facts(
				ui.Fact{Label: "Producer", Value: ui.Textf("%d, epoch %d", o.ProducerID, o.Epoch)},
				ui.Fact{Label: "Started", Value: ui.Time(o.Started)},
				ui.Fact{Label: "Partitions", Value: partitions(o, 50)},
			),
		},
		Run: func(r *web.Request) (web.Result, error) {
			now, err := readOngoing(r, o.ID)
			if err != nil {
				return web.Result{}, err
			}
			if now.ProducerID != o.ProducerID || now.Epoch != o.Epoch || !now.Started.Equal(o.Started) {
				const stale = "the previewed transaction has ended and another has begun, so nothing was aborted"
				return web.Result{}, admin.Refusal(stale)
			}
			if err := txn.Terminate(r.Ctx, r.Client, o.ID); err != nil {
				return web.Result{}, web.Needs(err, "WRITE on transactional id %s", o.ID)
			}
			return web.Result{Text: "The transaction was aborted and its producer is fenced."}, nil
		},
	}, nil
}

func verifyHanging(r *web.Request, at client.Partition, start int64) (*txn.Hanging, error) {
	t, err := txn.VerifyHanging(r.Ctx, r.Client, at, start)
	if err == nil && t == nil {
		err = web.NotFound("No transaction hangs at offset %d of %s, so nothing was aborted.", start, at)
	}
	return t, web.Needs(err, "DESCRIBE on the cluster, all topics and all transactional ids, and READ on topic %s", at.Topic)
}

func planAbortHanging(r *web.Request) (*web.Change, error) {
	partition, partitionErr := r.Int("partition", -1, 0, math.MaxInt32)
	start, startErr := r.Int("offset", -1, 0, math.MaxInt64)
	if err := cmp.Or(partitionErr, startErr); err != nil {
		return nil, err
	}
	at := client.Partition{Topic: r.Value("topic"), Partition: int32(partition)}
	t, err := verifyHanging(r, at, start)
	if err != nil {
		return nil, err
	}
	args := append([]string{"abort"}, web.Flag("--topic", at.Topic)...)
	args = append(args, "--partition", ui.ID(partition), "--start-offset", ui.ID(start))
	return &web.Change{
		Title: "Abort the hanging transaction on " + at.String(), Action: "Abort", Confirm: at.String(), Back: pagePath,
		Command: r.Command("transactions", args...),
		Preview: g.Group{
			ui.Notice(ui.Warn, "An abort marker is written to this partition only",
				h.P(g.Text("Consumers that read only committed records skip the transaction's records and continue. "+
					"No coordinator knows the transaction, so nothing could commit it. The producer is not fenced."))),
			ui.Facts(
				ui.Fact{Label: "Producer", Value: ui.Textf("%d, epoch %d", t.ProducerID, t.ProducerEpoch)},
				ui.Fact{Label: "Start offset", Value: ui.Text(ui.Number(start))},
				ui.Fact{Label: "Last record", Value: ui.Time(time.UnixMilli(t.LastTimestamp))},
			),
		},
		Run: func(r *web.Request) (web.Result, error) {
			now, err := verifyHanging(r, at, start)
			if err == nil {
				err = web.Needs(now.Abort(r.Ctx, r.Client), "ALTER on the cluster")
			}
			return web.Result{Text: "The hanging transaction was aborted."}, err
		},
	}, nil
}
