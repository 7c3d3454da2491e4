package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// AnyBroker stands for whichever broker responds. Only requests that change nothing are sent to it.
const AnyBroker int32 = -1

var (
	// ErrUnsupported means that the cluster runs Apache Kafka, or a release of Weir without mirroring.
	ErrUnsupported = errors.New("no broker of this cluster can mirror")
	// ErrNoLeader is the Err of a partition without a leader.
	ErrNoLeader = errors.New("it has no leader")

	errBehind     = errors.New("the brokers that respond have out-of-date metadata")
	errSilent     = errors.New("no response yet")
	errUnreported = errors.New("its leader has not reported on it")
)

// Refusal is a response with an error code. errors.Is compares it with the errors of package kerr.
type Refusal struct {
	Code    int16
	Message string
}

func (r *Refusal) Error() string { return r.Message }

func (r *Refusal) Unwrap() error { return kerr.ErrorForCode(r.Code) }

func refusal(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	if message == nil || *message == "" {
		return &Refusal{code, kerr.ErrorForCode(code).Error()}
	}
	return &Refusal{code, *message}
}

// Options configure a Reader.
type Options struct {
	// Do sends a request to a broker. Calls overlap.
	Do    func(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error)
	Clock clock.Clock
	// Timeout limits each request.
	Timeout time.Duration
	// Wait is how long Read waits for the brokers' reports. A later Read uses those that arrive afterwards. 0 means Timeout.
	Wait time.Duration
	// FailedOver also asks about topics whose failover is complete, for the transactions that it aborted.
	FailedOver bool
}

// Reader reads one cluster repeatedly, so that a broker that does not respond delays only what it leads. It is for one goroutine.
type Reader struct {
	o       Options
	home    int32 // is read from; after a Write, the broker that has reached the controller
	offset  int64 // of the newest state that was returned
	writers []int32
	failed  int // writes without a response from the controller; each moves on to the next of writers
	pending map[int32]chan report
	reports map[int32]report
}

// report is a broker's response to a request for its status.
type report struct {
	asked     time.Time
	err       error
	canMirror bool
	links     []mirror.LinkStatus
	statuses  map[image.PartitionID]*mirror.Status
	refused   map[string]error // by topic
}

// NewReader returns a reader. It sends nothing yet.
func NewReader(o Options) *Reader {
	return &Reader{o: o, home: AnyBroker, pending: map[int32]chan report{}, reports: map[int32]report{}}
}

func ask[R kmsg.Response](ctx context.Context, o Options, broker int32, req kmsg.Request) (R, error) {
	ctx, cancel := clock.WithTimeout(ctx, o.Clock, o.Timeout)
	defer cancel()
	resp, err := o.Do(ctx, broker, req)
	if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		err = fmt.Errorf("no response within %s: %w", o.Timeout, context.DeadlineExceeded)
	}
	typed, _ := resp.(R)
	return typed, err
}

func describe(kind kmsg.ConfigResourceType, name string, keys ...string) kmsg.DescribeConfigsRequestResource {
	return kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys}
}

// State returns the stored state as one broker has it, or ErrUnsupported if that broker cannot mirror. It never returns an older
// state than before.
func (r *Reader) State(ctx context.Context, broker int32) (mirror.Set, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = append(req.Resources, describe(kmsg.ConfigResourceTypeBroker, "", mirror.StateKey))
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, r.o, broker, req)
	if err != nil {
		return mirror.Set{}, err
	}
	values := map[string]string{}
	for _, resource := range resp.Resources {
		if resp.Version == 0 && resource.ErrorCode == kerr.InvalidRequest.Code { // before Kafka 1.1 there is no default broker
			return mirror.Set{}, ErrUnsupported
		}
		if err := refusal(resource.ErrorCode, resource.ErrorMessage); err != nil {
			return mirror.Set{}, err
		}
		for _, entry := range resource.Configs {
			if entry.Value != nil {
				values[entry.Name] = *entry.Value
			}
		}
	}
	offset, err := strconv.ParseInt(values[mirror.StateKey], 10, 64)
	switch {
	case err != nil:
		return mirror.Set{}, ErrUnsupported
	case offset < r.offset:
		return mirror.Set{}, errBehind
	}
	r.offset = offset
	return mirror.Parse(values), nil
}

// Read returns the cluster as it is now. Requests to slow brokers continue until ctx ends.
func (r *Reader) Read(ctx context.Context) (*View, error) {
	v, err := r.readStored(ctx)
	if err != nil {
		r.home = AnyBroker
		return nil, err
	}
	r.collect(ctx, v)
	r.join(v)
	return v, context.Cause(ctx)
}

func (r *Reader) readStored(ctx context.Context) (*View, error) {
	state, err := r.State(ctx, r.home)
	if errors.Is(err, ErrUnsupported) || errors.Is(err, errBehind) {
		state, err = r.moveHome(ctx, err)
	}
	if err != nil {
		return nil, err
	}
	return r.readMetadata(ctx, state)
}

// ReadSource returns the topics and the stored state of a cluster that may be unable to mirror. It has no reports.
func (r *Reader) ReadSource(ctx context.Context) (*View, error) {
	v, err := r.readStored(ctx)
	if errors.Is(err, ErrUnsupported) {
		return r.readMetadata(ctx, mirror.Set{})
	}
	return v, err
}

func (r *Reader) readMetadata(ctx context.Context, state mirror.Set) (*View, error) {
	metadata, err := ask[*kmsg.MetadataResponse](ctx, r.o, r.home, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	v := &View{State: state, Topics: topicsOf(metadata, state), Links: map[string]mirror.LinkStatus{}}
	if metadata.ClusterID != nil {
		v.ClusterID = *metadata.ClusterID
	}
	for _, b := range metadata.Brokers {
		v.Brokers = append(v.Brokers, Broker{ID: b.NodeID})
	}
	slices.SortFunc(v.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	return v, nil
}

// moveHome looks for a broker that has the state. Without one it returns the cause for which the last was of no use.
func (r *Reader) moveHome(ctx context.Context, cause error) (mirror.Set, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil means all
	metadata, err := ask[*kmsg.MetadataResponse](ctx, r.o, r.home, req)
	if err != nil {
		return mirror.Set{}, err
	}
	for _, b := range metadata.Brokers {
		if state, err := r.State(ctx, b.NodeID); err == nil {
			r.home = b.NodeID
			return state, nil
		}
	}
	return mirror.Set{}, cause
}

// asksAbout reports whether a topic's leaders are asked for their status.
func (r *Reader) asksAbout(t Topic) bool {
	return !t.Mirror.Writable() || r.o.FailedOver && t.Mirror != nil && t.Mirror.How == mirror.Failover
}

func byName(a, b Topic) int { return cmp.Compare(a.Name, b.Name) }

func topicsOf(metadata *kmsg.MetadataResponse, state mirror.Set) (topics []Topic) {
	listed := map[uuid.UUID]bool{}
	for _, described := range metadata.Topics {
		if described.Topic == nil || described.ErrorCode != 0 {
			continue
		}
		t := Topic{Name: *described.Topic, ID: described.TopicID, Mirror: state.Topic(described.TopicID)}
		for _, p := range described.Partitions {
			t.Partitions = append(t.Partitions, Partition{ID: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch})
		}
		slices.SortFunc(t.Partitions, func(a, b Partition) int { return cmp.Compare(a.ID, b.ID) })
		topics, listed[t.ID] = append(topics, t), true
	}
	for m := range state.Topics() {
		if !listed[m.ID] {
			topics = append(topics, Topic{ID: m.ID, Mirror: m})
		}
	}
	slices.SortStableFunc(topics, byName)
	return topics
}

// collect asks each broker that has no request outstanding. It does not wait again for one that was late, or has failed.
func (r *Reader) collect(ctx context.Context, v *View) {
	led := map[int32][]string{}
	for _, t := range v.Topics {
		for _, p := range t.Partitions {
			if names := led[p.Leader]; r.asksAbout(t) && (names == nil || names[len(names)-1] != t.Name) {
				led[p.Leader] = append(names, t.Name)
			}
		}
	}
	var awaited []int32
	for _, b := range v.Brokers {
		select {
		case r.reports[b.ID] = <-r.pending[b.ID]:
		default:
			if r.pending[b.ID] != nil {
				continue
			}
		}
		result := make(chan report, 1)
		if r.pending[b.ID] = result; r.reports[b.ID].err == nil {
			awaited = append(awaited, b.ID)
		}
		clock.Go(r.o.Clock, func() { result <- readReport(ctx, r.o, b.ID, led[b.ID]) })
	}
	late, stop := clock.After(r.o.Clock, cmp.Or(r.o.Wait, r.o.Timeout))
	defer stop()
	for _, id := range awaited {
		if result, err := clock.Receive(ctx, r.o.Clock, r.pending[id], late); err == nil {
			r.reports[id], r.pending[id] = result, nil
		} else if len(r.pending[id]) > 0 { // it has arrived while another broker used up the time
			r.reports[id], r.pending[id] = <-r.pending[id], nil
		}
	}
}

func readReport(ctx context.Context, o Options, broker int32, topics []string) report {
	out := report{asked: o.Clock.Now(), statuses: map[image.PartitionID]*mirror.Status{}, refused: map[string]error{}}
	req := kmsg.NewPtrDescribeConfigsRequest()
	own := describe(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(broker)), mirror.LinksKey.Name())
	req.Resources = append(req.Resources, own)
	for _, name := range topics {
		req.Resources = append(req.Resources, describe(kmsg.ConfigResourceTypeTopic, name, mirror.StatusKey.Name()))
	}
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, o, broker, req)
	if err != nil {
		return report{err: err}
	}
	for _, resource := range resp.Resources {
		if err := out.add(resource); err != nil && resource.ResourceType == kmsg.ConfigResourceTypeBroker {
			return report{err: err}
		} else if err != nil {
			out.refused[resource.ResourceName] = err
		}
	}
	return out
}

func (r *report) add(resource kmsg.DescribeConfigsResponseResource) error {
	values := query.ConfigValues(resource)
	if resource.ResourceType == kmsg.ConfigResourceTypeBroker && mirror.LinksKey.IsIn(values) {
		r.canMirror = true
		return mirror.LinksKey.Read(values, &r.links)
	}
	var statuses []mirror.Status
	if err := mirror.StatusKey.Read(values, &statuses); err != nil {
		return err
	}
	for i, s := range statuses {
		statuses[i].Topic = resource.ResourceName
		r.statuses[image.PartitionID{Topic: s.TopicID, Partition: s.Partition}] = &statuses[i]
	}
	return refusal(resource.ErrorCode, resource.ErrorMessage)
}

// join enters the newest report of each broker in a view.
func (r *Reader) join(v *View) {
	r.writers = nil
	for i, b := range v.Brokers {
		reported := r.latest(b.ID)
		v.Brokers[i].CanMirror, v.Brokers[i].Err = reported.canMirror, reported.err
		if reported.canMirror {
			r.writers = append(r.writers, b.ID)
		}
		for _, s := range reported.links {
			if old, ok := v.Links[s.Link]; !ok || isNewer(s, old) {
				v.Links[s.Link] = s
			}
		}
	}
	for _, t := range v.Topics {
		for i := range t.Partitions {
			if r.asksAbout(t) {
				r.joinPartition(t, &t.Partitions[i])
			}
		}
	}
}

// isNewer chooses between two brokers that run a link during a handover.
func isNewer(a, b mirror.LinkStatus) bool {
	if a.Counter != b.Counter {
		return a.Counter > b.Counter
	}
	return a.ContactAgeMs >= 0 && (b.ContactAgeMs < 0 || a.ContactAgeMs < b.ContactAgeMs)
}

func (r *Reader) latest(broker int32) report {
	if reported, ok := r.reports[broker]; ok {
		return reported
	}
	return report{err: errSilent}
}

func (r *Reader) joinPartition(t Topic, p *Partition) {
	reported := r.latest(p.Leader)
	switch status := reported.statuses[image.PartitionID{Topic: t.ID, Partition: p.ID}]; {
	case status != nil:
		p.Status, p.Asked = status, reported.asked
	case t.Mirror.Writable():
	case p.Leader < 0:
		p.Err = ErrNoLeader
	case reported.err == nil && !reported.canMirror:
		p.Err = fmt.Errorf("its leader, broker %d, cannot mirror", p.Leader)
	default:
		p.Err = fmt.Errorf("broker %d: %w", p.Leader, cmp.Or(reported.err, reported.refused[t.Name], errUnreported))
	}
}

// Write applies all edits or none, through a broker that has responded to Read. After an error that is no Refusal, or one that
// can be retried, they may still be applied.
func (r *Reader) Write(ctx context.Context, edits []mirror.Edit) error {
	if len(r.writers) == 0 {
		return errors.New("no broker that can mirror has responded")
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, mirror.AlterResource(kmsg.ConfigResourceTypeBroker, "", edits))
	broker := r.writers[r.failed%len(r.writers)]
	resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, r.o, broker, req)
	if err == nil && len(resp.Resources) != 1 {
		err = fmt.Errorf("the response has %d results instead of one", len(resp.Resources))
	} else if err == nil {
		err = refusal(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	if r.home = broker; err != nil && !IsFinal(err) {
		r.home, r.failed = AnyBroker, r.failed+1
	}
	return err
}

// IsFinal reports whether a request was refused, and would be refused again unless the cluster changes.
func IsFinal(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	return refused && !kerr.IsRetriable(err)
}
