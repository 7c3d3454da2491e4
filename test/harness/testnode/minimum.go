package testnode

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// UseKafkasMinimum stores min.insync.replicas=1 for a running cluster of Weir, as a new cluster of Apache Kafka has it.
// A line in the file would do so too, but would show in descriptions that are compared with Kafka's.
func (n *Node) UseKafkasMinimum(t testing.TB) {
	t.Helper()
	if n.system != Ours {
		return
	}
	admin := n.Admin(t)
	change := []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("1")}}
	Until(t, Patience, "the minimum of Apache Kafka", func() error {
		responses, err := admin.AlterBrokerConfigs(t.Context(), change)
		if err == nil && (len(responses) != 1 || responses[0].Err != nil) {
			return fmt.Errorf("refused: %+v", responses)
		}
		return err
	})
}
