package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/quorum"
)

// Admin executes administrative requests for clients of another protocol, under the rules that apply to Kafka's clients.
type Admin struct {
	table    *Table
	clientID string
}

// Admin needs only NodeID, Images, Controller, Authorizer, Changes and Logger, so it works on any kind of node. Broker configurations
// are validated by the controller alone, as with --bootstrap-controller.
func (n *Node) Admin(clientID string) *Admin {
	configs := &AlterConfigs{Forward: Forward{API: kmsg.IncrementalAlterConfigs, Clock: n.Clock, Controller: n.Controller, Images: n.Images}, NodeID: n.NodeID}
	handlers := []Handler{configs, n.newDeleteTopics(n.Controller)}
	for _, k := range []kmsg.Key{
		kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.AlterClientQuotas, kmsg.AlterPartitionAssignments, kmsg.ElectLeaders,
	} {
		handlers = append(handlers, &Forward{API: k, Clock: n.Clock, Controller: n.Controller, Images: n.Images})
	}
	t := NewTable(n.Logger, handlers...)
	t.authorizer, t.changes = n.Authorizer, n.Changes
	return &Admin{table: t, clientID: clientID}
}

// Do authorizes a request and passes it to the active controller in the client's name. It sets the request's version.
// Refusals and timeouts are error codes in the response.
func (a *Admin) Do(ctx context.Context, who acl.Subject, req kmsg.Request) (kmsg.Response, error) {
	key := req.Key()
	versions, ok := wire.Supported(key)
	if !ok || a.table.handlers[key] == nil {
		return nil, fmt.Errorf("%s is not an administrative request", wire.Name(key))
	}
	req.SetVersion(min(versions.Max, req.MaxVersion()))
	c := &Call{
		Header:     wire.Header{Key: key, Version: req.GetVersion(), ClientID: &a.clientID},
		authorizer: a.table.authorizer,
		changes:    a.table.changes,
		client:     &who,
	}
	switch res := a.table.execute(quorum.OnBehalf(ctx, c.origin()), c, req).(type) {
	case wire.Message:
		return res.Response, nil
	case wire.Fail:
		return nil, res.Err
	default:
		return nil, fmt.Errorf("%s returned an unexpected %T", wire.Name(key), res)
	}
}
