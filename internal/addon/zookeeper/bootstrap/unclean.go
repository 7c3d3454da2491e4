package bootstrap

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/lifecycle"
)

// Unclean elections lose acknowledged records, so a broker's file turns them on only when it starts a new cluster, and only for
// as long as no broker's file disagrees. config.KeyUncleanFromFiles tells that from a value which an operator has stored.

// uncleanChange is what a broker's file does to the cluster's unclean.leader.election.enable.
type uncleanChange int

const (
	keepUnclean uncleanChange = iota
	enableUnclean
	withdrawUnclean
)

// decideUnclean takes isNew for a cluster that has no topics and no other broker.
func decideUnclean(static *config.Static, c controllerSettings, isNew bool) uncleanChange {
	switch asks := static.AsksForUncleanElections(); {
	case !asks && lifecycle.UncleanIsFromFiles(c.values):
		return withdrawUnclean
	case asks && isNew && !c.explicit[config.KeyUnclean] && c.values[keyAuthorizer] == "": // an authorizer may hide topics
		return enableUnclean
	}
	return keepUnclean
}

// reconcileUnclean stores the decision, and brings c up to date with it.
func (b Bootstrap) reconcileUnclean(ctx context.Context, static *config.Static, voters config.Controllers, c controllerSettings, isNew bool) error {
	var req *kmsg.IncrementalAlterConfigsRequest
	var message string
	switch decideUnclean(static, c, isNew) {
	case keepUnclean:
		return nil
	case enableUnclean:
		req, c.values[config.KeyUnclean] = setForCluster("true", config.KeyUnclean, config.KeyUncleanFromFiles), "true"
		message = "turned unclean leader elections on for this new cluster, as this broker's file asks: acknowledged records can be lost"
	case withdrawUnclean:
		req, c.values[config.KeyUnclean] = lifecycle.WithdrawUncleanRequest(), c.uncleanInFile
		message = lifecycle.UncleanWithdrawn
	}
	err := b.askAny(ctx, voters, "waiting for the active controller to store "+config.KeyUnclean, func(v config.Voter) error { return store(ctx, v, req) })
	if err == nil {
		b.Logger.Warn(message)
	}
	return err
}
