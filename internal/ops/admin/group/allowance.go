package group

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag/probe"
	"weir/internal/common/base/meaning"
	"weir/internal/node/quota"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	// largestBatchBytes is what a topic accepts by default. A fetch gets its first batch whole, whatever it asks for.
	largestBatchBytes = 1 << 20
	// cautiousBytes fits into the ten seconds over which brokers average a quota of 10 kB/s.
	cautiousBytes = 64 << 10

	allowanceMaxAge = 30 * time.Second
	throttledPause  = 10 * time.Minute
)

var (
	errSharedQuota   = errors.New("reading the records would use up a quota that applications may share")
	errUnknownQuotas = errors.New("few records are read, because the quotas that applications may share are unknown")
)

// allowance is how many bytes a measurement may fetch from each broker without delaying an application.
type allowance struct {
	bytes  int64
	reason error // why it is not more
}

func allowAll() allowance { return allowance{bytes: math.MaxInt64} }

// Memory is what repeated measurements have in common. Its zero value is empty, and it is safe for concurrent use.
type Memory struct {
	records probe.Memory

	mu      sync.Mutex
	allowed allowance
	expires time.Time
}

func (m *Memory) findAllowance(ctx context.Context, c *client.Client) allowance {
	m.mu.Lock()
	allowed, expires := m.allowed, m.expires
	m.mu.Unlock()
	if time.Now().Before(expires) {
		return allowed
	}
	allowed = readAllowance(ctx, c)
	m.keepAllowance(allowed, allowanceMaxAge)
	return allowed
}

// keepAllowance does not shorten a pause that a concurrent measurement has begun.
func (m *Memory) keepAllowance(a allowance, d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if expires := time.Now().Add(d); expires.After(m.expires) {
		m.allowed, m.expires = a, expires
	}
}

// readAllowance asks only for what it may, because brokers log each denial.
func readAllowance(ctx context.Context, c *client.Client) allowance {
	unknown := allowance{cautiousBytes, errUnknownQuotas}
	req := &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}
	cluster, err := client.SendTo[*kmsg.DescribeClusterResponse](ctx, c, "describeCluster", client.AnyNode, req)
	if err != nil || cluster.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribeConfigs) == 0 {
		return unknown
	}
	quotas, err := admin.ReadQuotas(ctx, c)
	switch {
	case err != nil:
		return unknown
	case len(quotas) == 0:
		return allowAll()
	}
	return chooseAllowance(quotas, quota.Client{User: readOwnUser(ctx, c), ID: c.Props["client.id"]})
}

// readOwnUser returns "" if the broker does not report it, as with Apache Kafka.
func readOwnUser(ctx context.Context, c *client.Client) string {
	defaultBroker := client.Resource{Type: kmsg.ConfigResourceTypeBroker}
	req := client.ConfigsRequest([]string{meaning.ReportPrincipal}, defaultBroker)
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", client.AnyNode, req)
	if err != nil || len(resp.Resources) != 1 {
		return ""
	}
	_, name, _ := strings.Cut(client.ValuesOf(resp.Resources[0])[meaning.ReportPrincipal], ":")
	return name
}

// chooseAllowance allows one second's worth of the smallest fetch quota that may be shared. An empty user is unknown.
// An empty id stands for the tool's own, which no application has.
func chooseAllowance(quotas []admin.Quota, own quota.Client) allowance {
	allowed := allowAll()
	for _, q := range quotas {
		rate, isSet := q.Limits[quota.Fetch.String()]
		user := q.Entity["user"]
		id, hasID := q.Entity["client-id"]
		isOtherUser := user != nil && own.User != "" && *user != own.User
		isOtherID := hasID && (own.ID == "" || id != nil && *id != own.ID)
		if isSet && !isOtherUser && !isOtherID && rate-largestBatchBytes < float64(allowed.bytes) {
			allowed = allowance{int64(max(rate-largestBatchBytes, 0)), errSharedQuota}
		}
	}
	return allowed
}
