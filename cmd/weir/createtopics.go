package main

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/container"
)

// startTopicCreation creates the topics of KAFKA_CREATE_TOPICS in the background, because they may need brokers that start later.
// It is an ordinary client of its own node, so ACLs apply.
func startTopicCreation(ctx context.Context, node *config.Node, logger *slog.Logger) (stop func()) {
	logger = logger.With("variable", "KAFKA_CREATE_TOPICS")
	topics, err := container.Read(os.Environ()).Topics()
	if err != nil {
		logger.Warn("some topics are not created", "err", err)
	}
	if len(topics) == 0 {
		return func() {}
	}
	kc, err := connectToSelf(node)
	if err != nil {
		logger.Warn("no topics are created", "err", err)
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		defer kc.Close()
		createTopics(ctx, kc.SeedBrokers()[0], topics, logger)
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// connectToSelf uses the address of a listener, because the advertised one may work only outside the container.
func connectToSelf(node *config.Node) (*kgo.Client, error) {
	for _, l := range node.Listeners {
		if l.TLS() || l.SASL() || l.Port == 0 || slices.Contains(node.ControllerListeners, l.Name) {
			continue
		}
		address := config.HostPort{Host: l.Host, Port: l.Port}
		if ip, err := netip.ParseAddr(l.Host); l.Host == "" || err == nil && ip.IsUnspecified() {
			address.Host = "127.0.0.1"
		}
		return kgo.NewClient(kgo.SeedBrokers(address.String()), kgo.ClientID("weir-create-topics"))
	}
	return nil, errors.New("this needs a PLAINTEXT listener with a fixed port; run weir topics --create with --command-config instead")
}

// createTopics retries until each topic exists or is refused for a reason that more brokers would not remove.
func createTopics(ctx context.Context, broker kmsg.Requestor, topics []kmsg.CreateTopicsRequestTopic, logger *slog.Logger) {
	const retryInterval = time.Second
	warned := map[string]bool{}
	for {
		topics = slices.DeleteFunc(topics, func(topic kmsg.CreateTopicsRequestTopic) bool {
			retry, err := createTopic(ctx, broker, topic)
			switch {
			case err == nil:
				logger.Info("created a topic", "topic", topic.Topic)
			case errors.Is(err, kerr.TopicAlreadyExists) || ctx.Err() != nil:
			case !retry:
				logger.Warn("a topic is not created", "topic", topic.Topic, "err", err)
			case !warned[topic.Topic]:
				warned[topic.Topic] = true
				logger.Warn("cannot create a topic yet; retrying", "topic", topic.Topic, "err", err)
			}
			return !retry
		})
		if len(topics) == 0 {
			return
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, retryInterval) {
			return
		}
	}
}

func createTopic(ctx context.Context, broker kmsg.Requestor, topic kmsg.CreateTopicsRequestTopic) (retry bool, err error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return true, err
	}
	result, err := client.Single(resp.Topics)
	if err != nil {
		return true, err
	}
	code := kerr.ErrorForCode(result.ErrorCode)
	return kerr.IsRetriable(code) || errors.Is(code, kerr.InvalidReplicationFactor), client.Refused(result.ErrorCode, result.ErrorMessage)
}
