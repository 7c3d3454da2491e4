package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"weir/internal/ops/tool/topic"
)

func setReplicasCommand() *cobra.Command {
	var factor int64
	return askingCommand(&cobra.Command{
		Use: "set-replicas TOPIC NUMBER", Short: "Change the replication factor of a topic",
		Long: "Changes the replication factor. To throttle the copying, use weir move topic --replicas.",
		Args: cobra.MatchAll(arguments(2, 2), func(_ *cobra.Command, args []string) (err error) {
			factor, err = strconv.ParseInt(args[1], 10, 16)
			if err != nil || factor < 1 {
				return fmt.Errorf("the number of replicas is from 1 to the number of brokers, not %.40q", args[1])
			}
			return nil
		}),
	}, func(ctx context.Context, s *session, args []string) error {
		return topic.SetReplicas(ctx, s, args[0], int(factor))
	})
}
