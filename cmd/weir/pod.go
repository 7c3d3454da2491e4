package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/broker/preflight"
	"weir/internal/ops/container"
)

// awaitPodLimit keeps a pod of the Helm chart up without its node, until the chart's ConfigMap lets the node start.
func awaitPodLimit(ctx context.Context, variables container.Variables, logger *slog.Logger) error {
	file := variables[container.PodLimitVariable]
	if file == "" {
		return nil
	}
	number, err := variables.PodNumber()
	if err != nil {
		return err
	}
	for reported := -1; ; {
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", file, err)
		case number < limit:
			return nil
		case limit == reported:
		case limit == 0:
			logger.Warn("the node does not start while the chart's value maintenance is true")
		default:
			logger.Warn("the node does not start until its pod has a Service; raise the chart's value replicas", "replicas", limit)
		}
		reported = limit
		if !clock.WaitAtMost(ctx, clock.System{}, nil, time.Second) {
			return ctx.Err()
		}
	}
}

// guardPodVolume keeps a chart that could not see its last installation from opening secured data.
// The broker's last registration shows how that one served it.
func guardPodVolume(fsys vfs.FS, static *config.Static, node *config.Node, logger *slog.Logger) error {
	file := os.Getenv(container.PodGuardVariable)
	if file == "" {
		return nil
	}
	_, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	img, err := preflight.Data{FS: fsys, Node: node}.ReadImage()
	if err != nil { // the start reports or repairs that, and the other pods check their own copies
		logger.Warn("cannot check whether this volume was secured", "err", err)
	}
	if img == nil {
		return nil
	}
	var protocols []string
	if last, registered := img.Broker(node.NodeID); registered {
		for _, endpoint := range last.Endpoints {
			protocols = append(protocols, endpoint.ProtocolName())
		}
	}
	return container.CheckStillSecured(protocols, static, node)
}
