package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/jaas"
	"weir/internal/ops/admin/client"
)

const (
	openSetting        = "allow.everyone.if.no.acl.found"
	standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

	// surveyTimeout limits each survey of the nodes, so that a frozen one counts as unknown.
	surveyTimeout = 10 * time.Second
)

// FindCaller returns a client's user, or "" where the brokers derive it from a certificate, a ticket or a token.
func FindCaller(props client.Properties) string {
	if props.Protocol() == "PLAINTEXT" {
		return "ANONYMOUS"
	}
	mechanism, options := props["sasl.mechanism"], jaas.FindOptions(props["sasl.jaas.config"])
	hasPassword := mechanism == "PLAIN" || slices.Contains(SCRAMMechanisms, mechanism)
	usesSASL := strings.HasPrefix(props.Protocol(), "SASL_")
	if !usesSASL || !hasPassword || strings.EqualFold(options["tokenauth"], "true") {
		return ""
	}
	return options["username"]
}

// NodeSettings is what the brokers' settings say about access. The zero value means that none could be read.
type NodeSettings struct {
	IsRead     bool     // at least one broker's were
	Mechanisms []string // with which those brokers may log in to other nodes
	MayBeOpen  bool     // one of them sets allow.everyone.if.no.acl.found, whose value is hidden
	// HasSuperUsers is set if each of them sets super.users, whose value is hidden too.
	HasSuperUsers bool

	DeniesByDefault bool   // every node is known to deny access to a resource without ACLs
	Doubt           string // why that is not known
}

func (s NodeSettings) seemsOpen() bool { return !s.IsRead || s.MayBeOpen }

func (s NodeSettings) mayUse(mechanism string) bool {
	return !s.IsRead || slices.Contains(s.Mechanisms, mechanism)
}

// NodeLogins is as whom the nodes act towards each other. Apache Kafka does not report that.
type NodeLogins struct {
	Known      []acl.NodeLogin // without repetitions
	IsComplete bool
	IsAlone    bool // the cluster has one node, which needs no connection to itself
}

// gradeLockout returns the risk of nodes that refuse each other.
func (l NodeLogins) gradeLockout(text string) Risk {
	if l.IsAlone {
		return Risk{RiskAffectsNodes, text + " That matters only once the cluster has a second node."}
	}
	return Risk{RiskStopsCluster, text}
}

// nodeList is the nodes of a cluster.
type nodeList struct {
	serving []int32
	others  []int32 // fenced brokers and dedicated controllers
	err     error   // why some may be missing
}

func listNodes(ctx context.Context, c *client.Client) (nodes nodeList) {
	const firstVersionWithFenced = 2
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	cluster, err := client.Send[*kmsg.DescribeClusterResponse](ctx, c, "describeCluster", req)
	if err != nil {
		return nodeList{err: err}
	}
	for _, b := range cluster.Brokers {
		if b.IsFenced {
			nodes.others = append(nodes.others, b.NodeID)
		} else {
			nodes.serving = append(nodes.serving, b.NodeID)
		}
	}
	slices.Sort(nodes.serving)
	if cluster.Version < firstVersionWithFenced {
		nodes.err = errors.New("the cluster does not list its stopped brokers")
		return nodes
	}
	var voters []int32
	voters, nodes.err = listVoters(ctx, c)
	for _, id := range voters {
		if !slices.Contains(nodes.serving, id) {
			nodes.others = append(nodes.others, id)
		}
	}
	return nodes
}

// listVoters is needed because controllers authorize requests such as the deletion of a topic.
func listVoters(ctx context.Context, c *client.Client) (ids []int32, _ error) {
	req := client.QuorumRequest()
	resp, err := client.SendTo[*kmsg.DescribeQuorumResponse](ctx, c, "describeMetadataQuorum", client.AnyNode, req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for _, voter := range p.CurrentVoters {
				ids = append(ids, voter.ReplicaID)
			}
		}
	}
	if len(ids) == 0 {
		return nil, errors.New("the cluster did not list its controllers")
	}
	return ids, nil
}

// brokerKeys is one broker's response. A key whose value is hidden has "".
type brokerKeys struct {
	values map[string]string
	err    error
}

// surveyBrokers reads some keys from several brokers at once, so that a frozen one does not use up the others' time.
func surveyBrokers(ctx context.Context, c *client.Client, brokers []int32, keys ...string) []brokerKeys {
	const parallelRequests = 16
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	results := make([]brokerKeys, len(brokers))
	clock.All(clock.System{}, len(brokers), parallelRequests, func(i int) {
		row, err := c.DescribeKeys(ctx, brokers[i], client.BrokerResource(brokers[i]), keys...)
		results[i] = brokerKeys{map[string]string{}, err}
		for _, entry := range row.Configs {
			results[i].values[entry.Name] = *cmp.Or(entry.Value, new(""))
		}
	})
	return results
}

// readNodeSettings relies on brokers listing openSetting only if it is set.
func readNodeSettings(ctx context.Context, c *client.Client, nodes nodeList) (s NodeSettings) {
	const (
		authorizer    = "authorizer.class.name"
		superUsers    = "super.users"
		atBrokers     = "sasl.mechanism.inter.broker.protocol"
		atControllers = "sasl.mechanism.controller.protocol"
	)
	doubt := func(format string, args ...any) { s.Doubt = cmp.Or(s.Doubt, fmt.Sprintf(format, args...)) }
	keys := []string{openSetting, authorizer, superUsers, atBrokers, atControllers}
	for i, broker := range surveyBrokers(ctx, c, nodes.serving, keys...) {
		id := nodes.serving[i]
		if broker.err != nil {
			doubt("the settings of broker %d cannot be read: %v", id, broker.err)
			continue
		}
		_, hasSuperUsers := broker.values[superUsers]
		s.HasSuperUsers = hasSuperUsers && (s.HasSuperUsers || !s.IsRead)
		s.IsRead = true
		s.Mechanisms = append(s.Mechanisms, broker.values[atBrokers], broker.values[atControllers])
		if _, isSet := broker.values[openSetting]; isSet {
			s.MayBeOpen = true
			doubt("%s is set on broker %d, and clients cannot read its value", openSetting, id)
		}
		if broker.values[authorizer] != standardAuthorizer {
			doubt("the authorizer of broker %d is not the standard one", id)
		}
	}
	if nodes.err != nil {
		doubt("%v", nodes.err)
	}
	if len(nodes.others) > 0 {
		doubt("node %d serves no clients, so its settings are unknown", nodes.others[0])
	}
	s.DeniesByDefault = s.IsRead && s.Doubt == ""
	return s
}

func readNodeLogins(ctx context.Context, c *client.Client, nodes nodeList) NodeLogins {
	var reports []acl.NodeLogins
	for _, broker := range surveyBrokers(ctx, c, nodes.serving, acl.LoginsKey.Name()) {
		var report acl.NodeLogins
		err := acl.LoginsKey.Read(broker.values, &report)
		if err == nil && report != nil {
			reports = append(reports, report)
		}
	}
	return combineLogins(nodes, reports)
}

func combineLogins(nodes nodeList, reports []acl.NodeLogins) NodeLogins {
	var all NodeLogins
	isKnown := map[int32]bool{}
	for _, report := range reports {
		for id, logins := range report {
			known := slices.DeleteFunc(slices.Clone(logins), func(l acl.NodeLogin) bool { return l.Principal == "" })
			isKnown[id] = isKnown[id] || len(known) == len(logins)
			all.Known = append(all.Known, known...)
		}
	}
	slices.SortFunc(all.Known, func(a, b acl.NodeLogin) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	all.Known = slices.Compact(all.Known)
	isUnknown := func(id int32) bool { return !isKnown[id] }
	all.IsComplete = nodes.err == nil && !slices.ContainsFunc(slices.Concat(nodes.serving, nodes.others), isUnknown)
	all.IsAlone = nodes.err == nil && len(reports) == 1 && len(nodes.serving)+len(nodes.others) == 1
	return all
}
