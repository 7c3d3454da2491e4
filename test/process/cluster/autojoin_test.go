package cluster

import (
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

func TestRemovalWarnsOnlyOfARunningControllerThatJoinsByItself(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	joins := testnode.Member{Props: map[string]string{"controller.quorum.auto.join.enable": "true"}}
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{First: true}, joins, joins}, Dynamic: true,
	})
	c.Start(t)
	for _, id := range []int32{3, 1} {
		testnode.Until(t, testnode.Patience, "three voters", func() error {
			s, err := c.Quorum()
			if err == nil && len(s.Voters) != 3 {
				err = fmt.Errorf("the voters are %v", s.Voters)
			}
			return err
		})
		var out testnode.Output
		testnode.Until(t, testnode.Patience, "the removal", func() error { // the last change may be uncommitted
			out = testnode.Weir(t, "", "metadata-quorum", "--bootstrap-server", c.Node(2).Addr, "remove-controller",
				"--controller-id", fmt.Sprint(id), "--controller-directory-id="+c.Node(id).DirectoryID(t))
			if out.Code != 0 {
				return fmt.Errorf("%+v", out)
			}
			return nil
		})
		if warns := strings.Contains(out.Stderr, "warning: "); warns != (id == 3) {
			t.Errorf("controller %d: %+v", id, out)
		}
	}
}
