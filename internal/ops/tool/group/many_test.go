package group

import (
	"context"
	"fmt"
	"testing"

	"weir/internal/ops/tool/internal/short"
)

func TestManyGroupsNeedFewRequests(t *testing.T) {
	c := start(t)
	var ids []string
	for i := range 30 {
		ids = append(ids, fmt.Sprintf("g%02d", i))
		commit(t, c, ids[i], int64(i%5))
	}
	describeAll := func(ctx context.Context, s *short.Session) error { return Options{}.Describe(ctx, s, ids) }
	c.ExpectFewRequests(plain, describeAll, 15, `Group g28 [^:]*:[^:]*lag ≥2 .*Group g29 [^:]*:[^:]*lag ≥1 `)
	c.ExpectFewRequests(yes, remove(ids...), 25, `Deleted group g00\. .*Deleted group g29\.`)
	c.Expect(asJSON, Options{}.List, 0, `^\[\]$`)
}
