package peers

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/config/inforce"
	"weir/internal/common/protocol/query"
	"weir/internal/node/network/peer"
)

// ReadControllerSettings asks a controller for the settings that concern other nodes too, and for its notices.
func (d *Dialer) ReadControllerSettings(ctx context.Context, id int32, addresses []string) (inforce.Node, error) {
	const timeout = 2 * time.Second
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, timeout)
	defer cancel()
	c := d.newClient(peer.Options{
		Node: id, ClientID: fmt.Sprintf("broker-%d-settings", d.o.Node.NodeID),
		Addresses: func() []string { return addresses },
		Security:  d.controllers.Security, Failures: d.controllers.Failures,
	})
	defer c.Close()
	req := inforce.NewRequest(id)
	req.Resources[0].ConfigNames = append(req.Resources[0].ConfigNames, notice.ReportKey.Name())
	res, err := c.Do(ctx, req)
	if err != nil {
		return inforce.Node{}, err
	}
	described := res.(*kmsg.DescribeConfigsResponse)
	n, err := inforce.Read(id, described)
	if err != nil {
		return n, err
	}
	err = notice.ReportKey.Read(query.ConfigValues(described.Resources[0]), &n.Notices)
	return n, err
}
