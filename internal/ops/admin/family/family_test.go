package family

import (
	"crypto/md5"
	"fmt"
	"regexp"
	"testing"
)

func generate(n int, name func(i int, hash [16]byte) string) (names []string) {
	for i := range n {
		names = append(names, name(i, md5.Sum(fmt.Append(nil, i))))
	}
	return names
}

func formatUUID(_ int, h [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[:4], h[4:6], h[6:8], h[8:10], h[10:])
}

func TestCrowdHasAShapeAndATightPattern(t *testing.T) {
	for _, want := range []struct {
		shape, pattern string
		names          []string
	}{
		{"*", `[0-9\-a-f]{36}`, generate(1000, formatUUID)},
		{"a.v2-*.in", `a\.v2-[0-9a-f]{32}\.in`,
			generate(1000, func(_ int, h [16]byte) string { return fmt.Sprintf("a.v2-%x.in", h) })},
		{"worker*", `worker[0-9]{1,4}`,
			generate(10_000, func(i int, _ [16]byte) string { return fmt.Sprint("worker", i) })},
	} {
		crowds := FindCrowds(append(want.names, "billing", "billing-7"))
		if len(crowds) != 1 {
			t.Fatalf("%s: %d crowds", want.shape, len(crowds))
		}
		f := crowds[0]
		if f.Shape != want.shape || f.Pattern() != want.pattern || len(f.Names) != len(want.names) {
			t.Errorf("%s: %d names, shape %s, pattern %s", want.shape, len(f.Names), f.Shape, f.Pattern())
		}
		pattern := regexp.MustCompile("^" + f.Pattern() + "$")
		for _, name := range f.Names {
			if !pattern.MatchString(name) || !f.Fits(name) {
				t.Fatalf("%s does not match %s", pattern, name)
			}
		}
	}
}

func TestNumberedTenantsAreNoCrowd(t *testing.T) {
	tenants := generate(9000, func(i int, _ [16]byte) string { return fmt.Sprint("tenant-", i) })
	if crowds := FindCrowds(append(tenants, generate(999, formatUUID)...)); len(crowds) > 0 {
		t.Errorf("found %v", crowds)
	}
}
