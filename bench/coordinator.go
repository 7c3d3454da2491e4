package bench

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Versions of the requests to coordinators: what clients of Apache Kafka 4 send.
const (
	findCoordinatorVersion = 6
	joinGroupVersion       = 9
	syncGroupVersion       = 5
	heartbeatVersion       = 4
	offsetCommitVersion    = 9
	offsetFetchVersion     = 9
	endTxnVersion          = 5
)

// What a coordinator coordinates.
const (
	ofGroups       int8 = 0
	ofTransactions int8 = 1
	ofShareState   int8 = 2
)

// coordinator finds the address of a coordinator; it waits until there is one.
func (b *Bench) coordinator(kind int8, key string) string {
	b.Helper()
	var addr string
	pollEvery(b.T, askEvery, patience, "a coordinator of "+key, func() error {
		c, err := dial(b.System.Bootstrap()[0])
		if err != nil {
			return err
		}
		defer c.close()
		req, resp := kmsg.NewFindCoordinatorRequest(), kmsg.NewFindCoordinatorResponse()
		req.Version, req.CoordinatorType, req.CoordinatorKeys = findCoordinatorVersion, kind, []string{key}
		if err := c.ask(&req, &resp); err != nil {
			return err
		}
		found := resp.Coordinators[0]
		addr = fmt.Sprintf("%s:%d", found.Host, found.Port)
		return kerr.ErrorForCode(found.ErrorCode)
	})
	return addr
}

// passing tells whether an error of a coordinator goes by itself.
func passing(err error) bool {
	for _, e := range []error{
		kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.ConcurrentTransactions, kerr.NotCoordinator,
		kerr.NotEnoughReplicas, // a leader's response to a transactional write while it cannot reach the coordinator
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// insist asks until the answer's error is none that goes by itself. code finds the error.
func (c *conn) insist(req kmsg.Request, resp kmsg.Response, code func() int16) error {
	again := time.NewTicker(time.Millisecond)
	defer again.Stop()
	for deadline := time.Now().Add(patience); ; <-again.C {
		if err := c.ask(req, resp); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(code()); !passing(err) || time.Now().After(deadline) {
			return err
		}
	}
}

// commit commits one offset of a group that has no members.
func (c *conn) commit(group, topic string, offset int64) error {
	req, resp := kmsg.NewOffsetCommitRequest(), kmsg.NewOffsetCommitResponse()
	req.Version, req.Group, req.Generation = offsetCommitVersion, group, -1
	rt, rp := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	rt.Topic, rp.Offset, rp.LeaderEpoch = topic, offset, 0
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	return c.insist(&req, &resp, func() int16 { return resp.Topics[0].Partitions[0].ErrorCode })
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
