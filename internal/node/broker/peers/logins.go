package peers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/query"
	"weir/internal/common/security/acl"
	"weir/internal/node/network/peer"
)

const loginTimeout = 2 * time.Second

// ReportLogins returns this node's logins. A broker adds those of the dedicated controllers that respond, because
// clients often cannot reach them.
func (d *Dialer) ReportLogins(ctx context.Context, voters []int32, addresses func(int32) []string) acl.NodeLogins {
	self := d.o.Node.NodeID
	nodes := []int32{self}
	for _, id := range voters {
		if _, isBroker := d.o.Image().Broker(id); d.o.Node.Broker && !isBroker && id != self {
			nodes = append(nodes, id)
		}
	}
	found := make([]acl.NodeLogins, len(nodes))
	clock.All(d.o.Clock, len(nodes), len(nodes), func(i int) {
		if nodes[i] == self {
			found[i] = acl.NodeLogins{self: d.findOwnLogins(ctx, voters, addresses)}
			return
		}
		var err error
		found[i], err = d.readControllerLogins(ctx, nodes[i], addresses(nodes[i]))
		if err != nil {
			d.o.Logger.Info("cannot read a controller's logins", "controller", nodes[i], "err", err)
		}
	})
	all := acl.NodeLogins{}
	for _, logins := range found {
		maps.Copy(all, logins)
	}
	return all
}

// findOwnLogins asks other nodes, because their rules derive the principal. Each node asks the one with the next id,
// so together they cover every node's super.users.
func (d *Dialer) findOwnLogins(ctx context.Context, voters []int32, addresses func(int32) []string) []acl.NodeLogin {
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, loginTimeout)
	defer cancel()
	self := d.o.Node.NodeID
	voter := findNext(voters, self)
	logins := []acl.NodeLogin{d.askWhoAmI(ctx, voter, addresses(voter), d.controllers.Security)}
	if !d.o.Node.Broker {
		return logins
	}
	var brokers []int32
	for b := range d.o.Image().Brokers() {
		if !b.Fenced {
			brokers = append(brokers, b.ID)
		}
	}
	broker := findNext(brokers, self)
	return append(logins, d.askWhoAmI(ctx, broker, d.Addresses(broker), d.brokers.Security))
}

// findNext returns the lowest id above self, or else the lowest of all, or else self.
func findNext(ids []int32, self int32) int32 {
	if len(ids) == 0 {
		return self
	}
	ids = slices.Sorted(slices.Values(ids))
	next := slices.IndexFunc(ids, func(id int32) bool { return id > self })
	return ids[max(next, 0)]
}

func (d *Dialer) askWhoAmI(ctx context.Context, node int32, addresses []string, as peer.Security) acl.NodeLogin {
	var login acl.NodeLogin
	if as.SASL != nil {
		login.Mechanism = as.SASL.Name()
	}
	values, err := d.readReports(ctx, node, addresses, as, "", meaning.ReportPrincipal, meaning.ReportSuperUser)
	if err != nil {
		d.o.Logger.Info("cannot ask another node for this node's principal", "node", node, "err", err)
	}
	if isSuperUser, err := strconv.ParseBool(values[meaning.ReportSuperUser]); err == nil {
		login.Principal, login.IsSuperUser = values[meaning.ReportPrincipal], isSuperUser
	}
	return login
}

func (d *Dialer) readControllerLogins(ctx context.Context, id int32, addresses []string) (acl.NodeLogins, error) {
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, loginTimeout+time.Second)
	defer cancel()
	name := strconv.Itoa(int(id))
	values, err := d.readReports(ctx, id, addresses, d.controllers.Security, name, acl.LoginsKey.Name())
	if err != nil {
		return nil, err
	}
	var logins acl.NodeLogins
	err = acl.LoginsKey.Read(values, &logins)
	return logins, err
}

// readReports reads keys of a broker resource on a new connection.
func (d *Dialer) readReports(
	ctx context.Context, node int32, addresses []string, as peer.Security, resource string, keys ...string,
) (map[string]string, error) {
	c := d.newClient(peer.Options{
		Node: node, ClientID: fmt.Sprintf("broker-%d-settings", d.o.Node.NodeID),
		Addresses: func() []string { return addresses }, Security: as,
	})
	defer c.Close()
	res, err := c.Do(ctx, &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: resource, ConfigNames: keys},
	}})
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, row := range res.(*kmsg.DescribeConfigsResponse).Resources {
		if err := kerr.ErrorForCode(row.ErrorCode); err != nil {
			return nil, err
		}
		maps.Copy(values, query.ConfigValues(row))
	}
	return values, nil
}
