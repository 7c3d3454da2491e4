package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestHandoverFindings(t *testing.T) {
	for want, harm := range map[string]func(*Cluster){
		"/data of broker 1 is hung or very slow": func(c *Cluster) { c.Brokers[0].Dirs[0].Stalled = true },
		"broker 1 is running but fenced": func(c *Cluster) {
			kill(c, 1, false)
			c.Brokers[0].Responds = true
		},
		"brokers 1 and 2 do not replicate from each other": func(c *Cluster) {
			p := c.Topics[0].Partitions
			p[0].InSync, p[1].InSync = []int32{1, 3}, []int32{2, 3}
		},
	} {
		c := healthy()
		harm(c)
		if got := fmt.Sprint(Check(c)); !strings.Contains(got, want) || strings.Contains(got, "start broker") {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}
