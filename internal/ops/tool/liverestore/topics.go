package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/serve"
	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// logInterval is the time between two lines about a long wait.
const logInterval = 10 * time.Second

// createTopics creates the missing mirrors, and lets those of an earlier run copy again.
func (s *session) createTopics(ctx context.Context) error {
	if err := s.moveMirrors(ctx, mirror.Mirroring); err != nil {
		return err
	}
	var conflict error
	lastSent := time.Now()
	err := s.retry(ctx, func() error {
		// A view's mirror states are older than its topics, so a new mirror can look like a conflict for a moment.
		isRecent := time.Since(lastSent) < reportWait
		conflict = s.checkNames(ctx)
		if conflict != nil && isRecent {
			return conflict
		}
		rows := s.listCreations()
		if conflict != nil || len(rows) == 0 {
			return nil
		}
		req := &kmsg.CreateTopicsRequest{TimeoutMillis: s.client.TimeoutMs(), Topics: rows}
		resp, err := client.Send[*kmsg.CreateTopicsResponse](ctx, s.client, "createTopics", req)
		lastSent = time.Now()
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			// The next view shows whose an existing topic is.
			err := client.Refused(t.ErrorCode, t.ErrorMessage)
			if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				return fmt.Errorf("topic %s cannot be created: %w", t.Topic, err)
			}
		}
		return errors.New("the new topics are not all listed yet")
	})
	return cmp.Or(conflict, err)
}

// listCreations returns as many of the missing topics as suit one request.
func (s *session) listCreations() (rows []kmsg.CreateTopicsRequestTopic) {
	const maxRecords = 5000 // half of what the controller takes
	records := 0
	for _, t := range s.plan.Topics {
		if s.view.Topic(t.Name) != nil {
			continue
		}
		configs := maps.Clone(t.Configs)
		configs[mirror.CreateKey] = mirror.CreateValue(s.link, t.Source.ID)
		records += 1 + len(configs) + len(t.Source.Logs)
		if records > maxRecords && len(rows) > 0 {
			break
		}
		row := kmsg.CreateTopicsRequestTopic{
			Topic: t.Name, NumPartitions: int32(len(t.Source.Logs)), ReplicationFactor: int16(t.Replicas),
		}
		for key, value := range configs {
			row.Configs = append(row.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		}
		rows = append(rows, row)
	}
	return rows
}

// moveMirrors gives a state to the link's topics whose ends are not fixed yet, and waits until the view shows that.
func (s *session) moveMirrors(ctx context.Context, state mirror.State) error {
	stored := false
	return s.retry(ctx, func() error {
		var moved []mirror.Topic
		for _, t := range s.view.Mirrors(s.link) {
			// Storing the same state once makes the leaders check a stopped partition again.
			if t.Mirror.State.HasCuts() || (stored && t.Mirror.State == state) {
				continue
			}
			next := t.Mirror.Next(state)
			if state.IsEnding() {
				next.How = mirror.Promote
			}
			moved = append(moved, next)
		}
		if len(moved) == 0 {
			return nil
		}
		if _, err := cutover.Store(ctx, s.reader, nil, moved); err != nil {
			return err
		}
		stored = true
		return fmt.Errorf("the topics are not %s yet", state)
	})
}

// copyState sums up the partitions in one view.
type copyState struct {
	bytes       int64 // estimated from the offsets
	incomplete  int
	partitions  map[string][]int32 // the incomplete ones that the view lists
	trouble     string             // of one partition
	unreachable bool               // that partition's leader cannot fetch
}

// add fails if waiting cannot complete the partition.
func (c *copyState) add(t survey.Topic, p survey.Partition, l backup.Log) error {
	status := t.Current(p)
	if status != nil && status.Start == l.Start && status.End == l.RestoredEnd() {
		c.bytes += l.Bytes()
		return nil
	}
	c.incomplete++
	c.partitions[t.Name] = append(c.partitions[t.Name], p.ID)
	if trouble := p.Trouble(); trouble != "" && !c.unreachable {
		problem, _ := p.Problem()
		c.trouble = fmt.Sprintf("%s-%d on broker %d: %s", t.Name, p.ID, p.Leader, trouble)
		c.unreachable = problem.Cause == mirror.Unreachable || problem.Cause == mirror.TLSFailed
	}
	switch {
	case status == nil:
	case status.Stop.Cause != "":
		return fmt.Errorf("the copy of %s-%d has stopped: %s", t.Name, p.ID, status.Stop.Message)
	case status.Start > l.Start || status.End > l.RestoredEnd():
		return fmt.Errorf("%s-%d has the offsets from %d up to %d, but the point has those from %d up to %d",
			t.Name, p.ID, status.Start, status.End, l.Start, l.RestoredEnd())
	case status.End > l.Start:
		c.bytes += int64(float64(l.Bytes()) * float64(status.End-l.Start) / float64(l.RestoredEnd()-l.Start))
	}
	return nil
}

func (s *session) measureCopy() (c copyState, _ error) {
	if link := s.view.State.Link(s.link); link == nil || link.Bootstrap != s.address {
		return c, errTakenOver
	}
	c.partitions = map[string][]int32{}
	for _, t := range s.plan.Topics {
		found := s.findCopy(t)
		switch {
		case found == nil && s.view.Topic("") != nil: // a broker's metadata is behind the mirrors' state
			c.incomplete++
		case found == nil:
			return c, fmt.Errorf("topic %s was deleted during the restore", t.Name)
		case found.Mirror.State.HasCuts():
			c.bytes += t.Source.CountBytes()
		default:
			for i, l := range t.Source.Logs {
				if err := c.add(*found, found.Partitions[i], l); err != nil {
					return c, err
				}
			}
		}
	}
	return c, s.checkCuts()
}

// checkCuts notices a topic that weir mirror --failover has ended too early.
func (s *session) checkCuts() error {
	for _, t := range s.plan.Topics {
		found := s.findCopy(t)
		if found == nil || !found.Mirror.State.HasCuts() {
			continue
		}
		isWhole := func(cut mirror.Cut, l backup.Log) bool { return cut.Offset == l.RestoredEnd() }
		if !slices.EqualFunc(found.Mirror.Cuts, t.Source.Logs, isWhole) {
			return cli.Failf("topic %s lacks records, because its mirror was ended early; delete it first", t.Name)
		}
	}
	return nil
}

// awaitRecords waits until every partition has exactly the point's offsets.
func (s *session) awaitRecords(ctx context.Context, server *serve.Server) error {
	var total, copied int64
	for _, t := range s.plan.Topics {
		total += t.Source.CountBytes()
	}
	progress := s.Progress("bytes", total)
	defer progress.End()
	var watch diskWatch
	hasPaused := false
	logged, advanced := time.Now(), time.Now()
	return s.await(ctx, func() (bool, error) {
		c, err := s.measureCopy()
		if err != nil || c.incomplete == 0 {
			return true, err
		}
		s.watchDisks(ctx, &watch, server, c.partitions)
		if c.unreachable && server.IsReading() { // fetches time out while the store is retried
			c.unreachable = false
			c.trouble = "The copy waits for the backup's store."
		}
		if c.bytes > copied || !c.unreachable {
			copied = max(copied, c.bytes)
			advanced = time.Now()
		}
		if time.Since(advanced) > readTimeout {
			return false, s.explainUnreachable(c.trouble)
		}
		trouble := cmp.Or(watch.pause, c.trouble)
		isFirstPause := watch.pause != "" && !hasPaused
		if isFirstPause || time.Since(logged) > logInterval && (!s.Live || trouble != "") {
			hasPaused = hasPaused || isFirstPause
			logged = time.Now()
			progress.End()
			s.Errorf("Copied %s of %s. %s", cli.Size(copied), cli.Size(total), trouble)
		}
		progress.At(copied)
		return false, nil
	})
}

// endMirrors makes the topics writable. It skips the drain, which would read each partition's last chunk again.
// A promotion goes back to that by itself if a partition lacks records.
func (s *session) endMirrors(ctx context.Context) error {
	if err := s.moveMirrors(ctx, mirror.Stopping); err != nil {
		return err
	}
	if i := slices.IndexFunc(s.plan.Topics, target.IsRegistry); i >= 0 {
		// After a failover the registry skips the ids that it may have given out since the point.
		guarded, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		o := cutover.Options{Goal: cutover.Failover}
		o.Selects = func(name string) bool { return name == config.RegistryTopic }
		if err := s.runCutover(guarded, guardedCluster{s.reader, s.plan.Topics[i], stop}, o); err != nil {
			return err
		}
	}
	if err := s.runCutover(ctx, s.reader, cutover.Options{Goal: cutover.Promote}); err != nil {
		return err
	}
	return s.await(ctx, func() (bool, error) {
		c, err := s.measureCopy()
		return c.incomplete == 0, err
	})
}

func (s *session) runCutover(ctx context.Context, cluster cutover.Cluster, o cutover.Options) error {
	o.Link = s.link
	o.Clock = clock.System{}
	o.Interval = pollInterval
	o.Eager = true
	logged := time.Now()
	o.Progress = func(r cutover.Report) {
		if len(r.Waits) > 0 && time.Since(logged) > logInterval {
			logged = time.Now()
			s.Errorf("Waiting for %s", r.Waits[0])
		}
	}
	report, err := cutover.Run(ctx, cluster, o)
	if i := slices.IndexFunc(report.Waits, func(w cutover.Wait) bool { return w.Final }); i >= 0 && err != nil {
		return fmt.Errorf("%w: %s", err, report.Waits[i])
	}
	return err
}

// guardedCluster stops a failover before it would end a topic that has lost records since it was complete.
type guardedCluster struct {
	cutover.Cluster
	target target
	stop   context.CancelCauseFunc
}

func (g guardedCluster) Read(ctx context.Context) (*survey.View, error) {
	view, err := g.Cluster.Read(ctx)
	if err != nil || view.Topic(g.target.Name) == nil {
		return view, err
	}
	logs := g.target.Source.Logs
	for i, p := range view.Topic(g.target.Name).Partitions {
		if p.Status != nil && p.Status.Done && i < len(logs) && p.Status.End != logs[i].RestoredEnd() {
			err := fmt.Errorf("%s-%d has lost records during the restore", g.target.Name, i)
			g.stop(err)
			return nil, err
		}
	}
	return view, nil
}
