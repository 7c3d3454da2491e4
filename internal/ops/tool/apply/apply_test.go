package apply

import (
	"context"
	"testing"

	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func applyText(text string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		spec, err := LoadText("f", []byte(text))
		if err != nil {
			return err
		}
		return Run(ctx, s, spec, Options{})
	}
}

func TestLeftoversAreListedAndCanBeReset(t *testing.T) {
	t.Parallel()
	cluster := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	const user = "users: {app: {password: {env: PATH}}}\n"
	const before = "topics: {t: {config: {retention.ms: 30d, segment.ms: 1h}}}\n" +
		"quotas: [{user: app, producer_byte_rate: 1MB, request_percentage: 5}, {user: other, request_percentage: 5}]"
	cluster.Expect(short.Session{}, applyText(user+before), 0, "Made")
	check := func(ctx context.Context, s *short.Session) error {
		return Run(ctx, s, mustLoad(t, "topics: {t: {}}\nusers: {app: {}}"), Options{Check: true})
	}
	cluster.Expect(short.Session{}, check, 0,
		`matches the files.*keeps retention.ms=30d segment.ms=1h.*"app" keeps the quota producer_byte_rate=\S+ request`)

	const after = "topics: {t: {config: {retention.ms: default, segment.ms: default}}, " +
		"new: {config: {segment.ms: default}}}\n" +
		"quotas: [{user: app, producer_byte_rate: default, request_percentage: default}]"
	cluster.Expect(short.Session{}, applyText(after), 1, "retention.ms 30d -> default.*add --yes")
	cluster.Expect(short.Session{Yes: true}, applyText(after), 0, "Made 5 changes")
	cluster.Expect(short.Session{}, applyText(after), 0, "^The cluster matches the files.$")
	cluster.Expect(short.Session{}, check, 0, "^The cluster matches the files. 1 password could not be compared.$")
	cluster.Expect(short.Session{}, applyText(user), 1, "cannot be compared.*Nothing was changed.*add --yes")
	cluster.Expect(short.Session{Yes: true}, applyText(user), 0, "Stored 1 password again")
	for want, o := range map[string]Options{"could not be compared": {Check: true}, "Stored 1": {RefuseLoss: true}} {
		run := func(ctx context.Context, s *short.Session) error { return Run(ctx, s, mustLoad(t, user), o) }
		cluster.Expect(short.Session{}, run, 0, want)
	}
	cluster.Expect(short.Session{}, applyText("topics: {t: {config: {retention.ms: null}}}"), 1, "write default")
}
