// Package reach is the report in which a node says whether it can open new connections to other nodes. Established
// connections outlive a wrong address, password or certificate, so such a fault otherwise shows only in a failover.
package reach

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

// Key is the report's key in DescribeConfigs. Its value is a JSON list of Attempt.
const Key = meaning.ReportConnections

// RetryAfter is how long a node reports a first failure before it tries that connection again.
const RetryAfter = time.Second

// Role says which listener of a node is meant.
type Role string

// The controller listener, and the inter-broker listener.
const (
	Controller Role = "controller"
	Broker     Role = "broker"
)

// Outcome is how an attempt ended.
type Outcome string

// The outcomes. Only a reader who knows that the peer runs can tell a failure from a stopped peer.
const (
	Connected  Outcome = "connected"
	Unknown    Outcome = "unknown"  // the peer was slow, or closed the connection, as a crowded one does
	BadAddress Outcome = "address"  // nothing listens there, the name is unknown, or another server responds
	NoResponse Outcome = "timeout"  // not even TCP connected in time
	Rejected   Outcome = "rejected" // the TLS handshake or the login failed
)

// Link is a connection from one node to a listener of another.
type Link struct {
	From int32 `json:"from"`
	To   int32 `json:"to"`
	Role Role  `json:"role"`
}

// Attempt is the result of opening one new connection. A broker also tries its own listener, with TCP only, to show
// that its backlog is not full.
type Attempt struct {
	Link
	Outcome Outcome `json:"outcome"`
	Cause   string  `json:"cause,omitempty"`
	// ViaBootstrap is set if a voter's address failed, but an election would find it among the bootstrap servers.
	ViaBootstrap bool `json:"viaBootstrap,omitempty"`
}

// Failed reports whether the outcome is a failure that this release knows.
func (o Outcome) Failed() bool { return o == BadAddress || o == NoResponse || o == Rejected }

// NewRequest returns the request for a node's report.
func NewRequest(node int32) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node)), ConfigNames: []string{Key},
	}}}
}

// Read returns the attempts in a response. Apache Kafka reports none.
func Read(res *kmsg.DescribeConfigsResponse) ([]Attempt, error) {
	var attempts []Attempt
	for _, r := range res.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		for _, c := range r.Configs {
			if c.Name != Key || c.Value == nil {
				continue
			}
			if err := json.Unmarshal([]byte(*c.Value), &attempts); err != nil {
				return nil, fmt.Errorf("%s: %w", Key, err)
			}
		}
	}
	return attempts, nil
}
