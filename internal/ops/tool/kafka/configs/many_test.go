package configs

import (
	"context"
	"fmt"
	"testing"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestManyTopicsNeedOneRequest(t *testing.T) {
	t.Parallel()
	var topics []weirtest.Option
	for i := range 5 {
		topics = append(topics, weirtest.Topic(fmt.Sprint("t", i), 1, fmt.Sprint("retention.ms=8640000", i)))
	}
	describe := func(ctx context.Context, s *short.Session) error {
		all := &tool{Env: s.Env, Client: s.Client, Given: new(cli.Given), who: []entity{{kind: "topics"}}}
		return all.describeResources(ctx)
	}
	c := shorttest.Connect(t, weirtest.Start(t, topics...).Bootstrap())
	c.ExpectFewRequests(short.Session{}, describe, 1,
		`topic t0 are: [^:]*retention.ms=86400000 .*topic t4 are: [^:]*retention.ms=86400004 `)
}
