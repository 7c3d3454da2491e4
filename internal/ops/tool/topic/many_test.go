package topic

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

var defaults = New{Partitions: -1, Replicas: -1}

func nameTopics(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf("t%02d", i))
	}
	return names
}

func TestManyNamesNeedFewRequests(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	names := nameTopics(30)
	c.ExpectFewRequests(dryRun, create(defaults, names...), 2, `Would create topic t00 .*topic t29 `)
	c.ExpectFewRequests(plain, create(defaults, names...), 3, `Created topic t00 .*topic t29 `, kmsg.Metadata)
	c.Expect(plain, list, 0, `t00 1 1 .* t29 1 1$`)
	c.Write("t07", 0, 2)
	c.Await(plain, describe(names...), 0, `Topic t29`)
	c.ExpectFewRequests(plain, describe(names...), 6,
		`Topic t06 [^:]*:[^:]* 0 0 healthy [^:]*Topic t07 [^:]*:[^:]* 0 2 healthy `)

	protect := func(ctx context.Context, s *Session) error { return Protect(ctx, s, names, names) }
	c.ExpectFewRequests(dryRun, protect, 6, `Would protect topic t29`)
	c.ExpectFewRequests(dryRun, remove(names...), 15, `t29 .*nothing was changed`)
	c.ExpectFewRequests(yes, remove(names...), 6, `Deleted topic t00\. .*Deleted topic t29\.`, kmsg.Metadata)
	c.Expect(plain, list, 0, `REPLICAS$`)
}

func TestCreationChecksAllNamesFirst(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("old", 1)).Bootstrap())
	c.Expect(plain, create(defaults, "a", "old", "b", "no space"), 1,
		`Nothing was created.*topic old: .*already exists.*topic no space: `)
	c.Expect(plain, create(defaults, "c", "a.b", "a_b"), 1, `a_b collides with a.b`)
	c.Expect(plain, list, 0, `REPLICAS old 1 1$`)

	lenient := New{Partitions: 2, Replicas: -1, IfNotExists: true}
	c.Expect(asJSON, create(lenient, "a", "old", "b"), 0, `"a",[^}]*true.*"old",[^}]*false.*"b",[^}]*true`)
	mixed := shorttest.AsChange(create(lenient, "old", "bad name"))
	c.Expect(asJSON, mixed, 1, `"old",[^}]*"done"`)
	c.Expect(Session{Output: "json", DryRun: true}, mixed, 1, `"old",[^}]*"previewed"`)
	tiny := New{Partitions: 1, Replicas: -1, Settings: []string{"retention.ms=30"}}
	c.Expect(plain, create(tiny, "x", "y"), 1, `^Warning: [^:]* hint: .*--yes to create 2 topics`)
	asked := shorttest.Answer("yes", func() { c.Expect(plain, create(defaults, "y"), 0, `Created`) })
	asked.Output = "json"
	c.Expect(asked, shorttest.AsChange(create(tiny, "x", "y")), 1, `"x",[^}]*"done".*"y",[^}]*"failed"`)
}

func TestCreationStaysWithinTheControllersLimit(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Setting("num.partitions", "400")).Bootstrap())
	c.Expect(dryRun, create(defaults, nameTopics(30)...), 0, `Would create topic t29 with 400 partitions`)
}

func TestDataSaysWhatHappened(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	preview, agreed := Session{Output: "json", DryRun: true}, Session{Output: "json", Yes: true}
	change := shorttest.AsChange
	c.Expect(preview, change(create(defaults, "a")), 0, `"created": false, "outcome": "previewed"\} \]`)
	c.Expect(asJSON, change(create(defaults, "a", "b", "c")), 0, `"created": true, "outcome": "done"\} \]`)

	protect := change(func(ctx context.Context, s *Session) error { return Protect(ctx, s, []string{"a"}, nil) })
	unprotect := change(func(ctx context.Context, s *Session) error { return Unprotect(ctx, s, []string{"a"}, nil) })
	const row = `^\[ \{"type": "topic", "name": "a", "outcome": "%s"\} \]`
	c.Expect(asJSON, shorttest.AfterAWarning(protect), 1, fmt.Sprintf(row, "declined"))
	c.Expect(asJSON, protect, 0, fmt.Sprintf(row, "done"))
	c.Expect(preview, unprotect, 0, fmt.Sprintf(row, "previewed")+` Would remove the protection of topic a`)
	c.Expect(agreed, unprotect, 0, fmt.Sprintf(row, "done"))

	c.Expect(preview, change(remove("a")), 0, `^\[ \{"topic": "a",[^}]*"outcome": "previewed"\} \]`)
	c.Expect(asJSON, change(remove("a")), 1, `^\[ \{"topic": "a",[^}]*"outcome": "declined"\} \]`)
	asked := shorttest.Answer("no", nil)
	asked.Output = "json"
	c.Expect(asked, change(remove("a")), 1, `"declined"\} \] .*TOPIC ID PARTITIONS a .*Type yes`)
	asked = shorttest.Answer("yes", func() { c.Expect(yes, remove("b"), 0, `Deleted`) })
	asked.Output = "json"
	c.Expect(asked, change(remove("a", "b", "c")), 1,
		`"a",[^}]*"done".*"b",[^}]*"failed".*"c",[^}]*"done".*Deleted topic c\. deleting topic b: `)
}

func TestLimitsThatStopWritesNeedConsent(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("t", 1)).Bootstrap())
	for _, pair := range []string{"max.message.bytes=10", "message.timestamp.before.max.ms=7"} {
		set := func(ctx context.Context, s *Session) error { return Set(ctx, s, "t", []string{pair}) }
		c.Expect(plain, set, 1, `Warning: With `+pair+`, .*stop all writes.*--yes`)
		c.Expect(plain, create(New{Partitions: 1, Replicas: 1, Settings: []string{pair}}, "u"), 1, `stop all writes`)
	}
}
