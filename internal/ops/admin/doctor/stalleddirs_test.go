package doctor

import (
	"strings"
	"testing"
)

func TestEachDirectoryThatAReportLeftOutIsNamedOnce(t *testing.T) {
	c := healthy()
	c.Brokers[1].Truncated.Unread = []string{"/a", "/b"}
	c.Brokers[1].Damage.Unread = []string{"/b", "/c"}
	found := Check(c)
	if len(found) != 3 {
		t.Fatalf("got %+v; want three findings", found)
	}
	for i, path := range []string{"/a", "/b", "/c"} {
		if found[i].Severity != Advice || !strings.Contains(found[i].Title, path+" of broker 2") {
			t.Errorf("got %+v; want advice about %s", found[i], path)
		}
	}
}
