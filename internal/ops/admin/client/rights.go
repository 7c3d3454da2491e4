package client

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/wake"
)

const (
	rightsMaxAge       = 2 * time.Second
	loggedRightsMaxAge = time.Minute // where brokers log the question itself as a denial
	rightsTimeout      = 5 * time.Second

	// How long callers wait for a lookup, counted from its start, so that a frozen broker delays few of them.
	grantWait      = 500 * time.Millisecond
	revocationWait = 100 * time.Millisecond
)

// operations has a bit for each operation on one resource. An operation in neither set is unknown.
type operations struct{ allowed, forbidden int32 }

func (o operations) allows(right Right) bool  { return o.allowed&(1<<right.Operation) != 0 }
func (o operations) forbids(right Right) bool { return o.forbidden&(1<<right.Operation) != 0 }

type rightsReport struct {
	operations
	at time.Time // zero if there has been none
}

// parseOperations reads an authorized-operations field. It is positive only if the broker has filled it in.
func parseOperations(field int32) operations {
	if field <= 0 {
		return operations{}
	}
	return operations{allowed: field, forbidden: ^field}
}

// Rights holds what brokers have reported about one principal. Clients that share it withhold the reads that would
// be denied, because brokers log each denial.
//
// Rights on topics and groups arrive with the responses that describe them, so they seldom cost a request.
// Rights on the cluster are looked up when they are needed.
type Rights struct {
	run func(func(context.Context, *Client)) error

	mu      sync.Mutex
	used    bool
	topics  map[string]rightsReport
	listed  bool // topics has all that the principal may describe
	groups  map[string]rightsReport
	cluster rightsReport // from the last lookup that succeeded
	lookups map[kmsg.ACLResourceType]*rightsLookup

	deniedGroups map[string]bool
	deniedUntil  time.Time // when all of them are forgotten
}

// rightsLookup is one attempt to read the rights on the cluster or on all topics.
type rightsLookup struct {
	started time.Time
	done    chan struct{} // closed when the fields below are set

	expires time.Time
	err     error
}

func (l *rightsLookup) wait(ctx context.Context, sinceStart time.Duration) {
	if left := sinceStart - time.Since(l.started); left > 0 && !wake.IsClosed(l.done) {
		clock.WaitAtMost(ctx, clock.System{}, l.done, left)
	}
}

// NewRights takes a function that starts background work with a client that has these Rights.
func NewRights(run func(func(context.Context, *Client)) error) *Rights {
	return &Rights{
		run: run, topics: map[string]rightsReport{}, groups: map[string]rightsReport{},
		lookups: map[kmsg.ACLResourceType]*rightsLookup{},
	}
}

// Rights returns those of Options, or nil if the client withholds nothing.
func (c *Client) Rights() *Rights { return c.rights }

// Used reports whether anything has been asked of the cluster yet.
func (r *Rights) Used() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used
}

// Lacks reports whether the right is known to be missing. If the cluster is slow, the last report counts.
// A nil Rights lacks nothing.
func (r *Rights) Lacks(ctx context.Context, right Right) bool {
	if r == nil {
		return false
	}
	last := r.find(right)
	switch {
	case right.Kind == kmsg.ACLResourceTypeCluster && last.allows(right):
		r.refresh(right.Kind).wait(ctx, revocationWait)
	case right.Kind == kmsg.ACLResourceTypeCluster,
		right.Kind == kmsg.ACLResourceTypeTopic && last.forbids(right) && time.Since(last.at) > rightsMaxAge:
		r.refresh(right.Kind).wait(ctx, grantWait)
	default:
		return last.forbids(right)
	}
	return r.find(right).forbids(right)
}

func (r *Rights) find(right Right) rightsReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch right.Kind {
	case kmsg.ACLResourceTypeTopic:
		return r.topics[right.Name]
	case kmsg.ACLResourceTypeGroup:
		return r.groups[right.Name]
	}
	return r.cluster
}

var errUnreported = errors.New("the cluster does not report this right")

// Confirm returns nil only if a current report grants a right on the cluster, or on a topic that exists.
func (r *Rights) Confirm(ctx context.Context, right Right) error {
	if right.Kind == kmsg.ACLResourceTypeGroup {
		return errUnreported
	}
	lookup := r.refresh(right.Kind)
	lookup.wait(ctx, rightsTimeout)
	if !wake.IsClosed(lookup.done) {
		return errors.New("the cluster has not responded")
	}
	switch report := r.find(right); {
	case lookup.err != nil:
		return lookup.err
	case report.allows(right):
		return nil
	case report.forbids(right), report.at.IsZero(): // a hidden topic has no report
		return right.Denial()
	}
	return errUnreported
}

// Load waits for the rights on the cluster. If that fails, they stay unknown until they are needed again.
func (r *Rights) Load(ctx context.Context) {
	r.refresh(kmsg.ACLResourceTypeCluster).wait(ctx, rightsTimeout)
}

// Expire makes the next question start a new lookup, unless brokers would log that, and forgets the denied groups.
// Call it after a change.
func (r *Rights) Expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.deniedGroups)
	for kind, lookup := range r.lookups {
		if wake.IsClosed(lookup.done) && time.Until(lookup.expires) <= rightsMaxAge {
			delete(r.lookups, kind)
		}
	}
}

// refresh returns the current lookup for the cluster or for all topics, and starts one if the last has expired.
func (r *Rights) refresh(kind kmsg.ACLResourceType) *rightsLookup {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := r.lookups[kind]; last != nil && (!wake.IsClosed(last.done) || time.Now().Before(last.expires)) {
		return last
	}
	lookup := &rightsLookup{started: time.Now(), done: make(chan struct{})}
	r.lookups[kind], r.used = lookup, true
	err := r.run(func(ctx context.Context, c *Client) {
		maxAge, err := r.read(ctx, c, kind)
		lookup.expires, lookup.err = time.Now().Add(maxAge), err
		close(lookup.done)
	})
	if err != nil {
		lookup.err = err
		close(lookup.done)
	}
	return lookup
}

func (r *Rights) read(ctx context.Context, c *Client, kind kmsg.ACLResourceType) (maxAge time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, rightsTimeout)
	defer cancel()
	if kind == kmsg.ACLResourceTypeTopic {
		_, err = c.Metadata(ctx, "listTopics") // recorded like any response; naming a hidden topic would be a denial
		return rightsMaxAge, err
	}
	anyBroker := requestorFunc(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return SendTo[kmsg.Response](ctx, c, "describeCluster", AnyNode, req)
	})
	deletion := OnCluster(kmsg.ACLOperationDelete) // only Weir's own report has it
	last := r.find(deletion)
	expectsReport := last.at.IsZero() || last.allows(deletion) || last.forbids(deletion)
	found, maxAge, err := readClusterRights(ctx, anyBroker, expectsReport)
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.cluster = rightsReport{found, time.Now()}
	}
	return maxAge, err
}

// readClusterRights also returns when to ask again.
func readClusterRights(
	ctx context.Context, broker kmsg.Requestor, expectsReport bool,
) (operations, time.Duration, error) {
	describe := &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}
	cluster, err := describe.RequestWith(ctx, broker)
	if err != nil {
		return operations{}, rightsMaxAge, err
	}
	mayDescribe := cluster.ClusterAuthorizedOperations != 0
	described := parseOperations(cluster.ClusterAuthorizedOperations)
	described.forbidden &^= 1 << kmsg.ACLOperationDelete // the field never has it
	isAdmin := !described.forbids(OnCluster(kmsg.ACLOperationAlter))
	if mayDescribe && (isAdmin || !expectsReport) { // an administrator can grant themselves DELETE anyway
		return described, rightsMaxAge, nil
	}

	// Without DESCRIBE that field is 0, whatever else is allowed. Weir reports the rest to anybody. On other brokers,
	// the outcome of asking for that report shows whether the principal has DESCRIBE_CONFIGS.
	req := ConfigsRequest([]string{meaning.ReportOperations}, Resource{Type: kmsg.ConfigResourceTypeBroker})
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return operations{}, rightsMaxAge, err
	}
	report, err := Single(resp.Resources)
	if err != nil {
		return operations{}, rightsMaxAge, err
	}
	field, err := strconv.ParseInt(ValuesOf(report)[meaning.ReportOperations], 10, 32)
	if err == nil {
		return operations{allowed: int32(field), forbidden: ^int32(field)}, rightsMaxAge, nil
	}
	if mayDescribe {
		return described, rightsMaxAge, nil
	}
	known := operations{forbidden: 1<<kmsg.ACLOperationDescribe | 1<<kmsg.ACLOperationAlter} // ALTER implies DESCRIBE
	if report.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
		known.forbidden |= 1 << kmsg.ACLOperationDescribeConfigs
	}
	return known, loggedRightsMaxAge, nil
}

// hidesTopic reports whether an internal topic is hidden. For an administrator, it may only be missing so far.
func (r *Rights) hidesTopic(ctx context.Context, topic string) bool {
	if !r.Lacks(ctx, OnCluster(kmsg.ACLOperationDescribe)) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, visible := r.topics[topic]
	return r.listed && !visible
}

// deniesReports reports whether brokers would log a request for a public report as a denial, which only Weir's do not.
func (r *Rights) deniesReports(ctx context.Context) bool {
	if !r.Lacks(ctx, OnCluster(kmsg.ACLOperationDescribeConfigs)) {
		return false
	}
	deletion := OnCluster(kmsg.ACLOperationDelete) // only Weir's own report has it
	last := r.find(deletion)
	return !last.allows(deletion) && !last.forbids(deletion)
}
