package bench

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Versions of the requests to coordinators: what clients of Apache Kafka 4 send.
const (
	findCoordinatorVersion = 6
	offsetFetchVersion     = 9
)

// coordinator finds the address of a group's coordinator; it waits until there is one.
func (b *Bench) coordinator(key string) string {
	b.Helper()
	var addr string
	pollEvery(b.T, askEvery, patience, "a coordinator of "+key, func() error {
		c, err := dial(b.System.Bootstrap()[0])
		if err != nil {
			return err
		}
		defer c.close()
		req, resp := kmsg.NewFindCoordinatorRequest(), kmsg.NewFindCoordinatorResponse()
		req.Version, req.CoordinatorKeys = findCoordinatorVersion, []string{key}
		if err := c.ask(&req, &resp); err != nil {
			return err
		}
		found := resp.Coordinators[0]
		addr = fmt.Sprintf("%s:%d", found.Host, found.Port)
		return kerr.ErrorForCode(found.ErrorCode)
	})
	return addr
}

// committed asks for all offsets of a group.
func (c *conn) committed(group string) (topics int, err error) {
	req, resp := kmsg.NewOffsetFetchRequest(), kmsg.NewOffsetFetchResponse()
	rg := kmsg.NewOffsetFetchRequestGroup()
	rg.Group = group
	req.Version, req.Groups = offsetFetchVersion, append(req.Groups, rg)
	if err := c.ask(&req, &resp); err != nil {
		return 0, err
	}
	return len(resp.Groups[0].Topics), kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}
