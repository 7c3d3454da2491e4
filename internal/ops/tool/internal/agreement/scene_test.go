package agreement

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/tool/access"
	"weir/internal/ops/tool/internal/short"
	"weir/weirtest"
)

func (s *scene) writeTo(c *client.Client, partition int32, count int) {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: "t", Partition: partition}
	}
	s.Check(client.Library(c).ProduceSync(s.t.Context(), records...).FirstErr())
}

func (s *scene) commit(id string, offsets group.Offsets) {
	s.Check(group.Store(s.t.Context(), s.Client, id, offsets))
}

func allowByDefault() []weirtest.Option {
	return []weirtest.Option{
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"),
	}
}

// allowOnly gives a topic its first ACL.
func (s *scene) allowOnly(operation, topic string) {
	s.Expect(short.Session{Yes: true}, func(ctx context.Context, session *short.Session) error {
		return access.AddACLs(ctx, session, "ALLOW", access.Selection{
			Principal: "User:ANONYMOUS", Operations: []string{operation},
			Resources: []admin.Binding{{ResourceType: "TOPIC", PatternType: "LITERAL", Name: topic}},
		})
	}, 0, "Added")
}
