package backup

import "testing"

func TestAnExcludedNameExcludesNoSimilarTopic(t *testing.T) {
	p, err := CompilePatterns([]string{"shop.eu", "tmp.*"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"shop.eu": true, "shop-eu": false, "tmp-1": true} {
		if p.union.MatchString(name) != want {
			t.Errorf("%s: the match is not %v", name, want)
		}
	}
}
