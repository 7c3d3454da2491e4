package quorum

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
)

func TestControllerHoldsTopicsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, newDisk(t), 1<<30)
		defer n.stop(t)
		n.register(t, 1)
		n.createTopic(t, "a", 3)
		n.createTopic(t, "b", 1)
		synctest.Wait()
		decided, _ := n.machine.Committed().State.Topic("a")
		published, ok := n.Images().Image().Topic("a")
		if !ok || published != decided {
			t.Fatalf("the published image has the topic at %p, and the controller at %p", published, decided)
		}
	})
}

// addBroker registers a broker and unfences it.
func (n *node) addBroker(t *testing.T, id int32) controller.BrokerRef {
	epoch := do[*kmsg.BrokerRegistrationResponse](t, n, &kmsg.BrokerRegistrationRequest{
		Version: 4, BrokerID: id, ClusterID: cluster, LogDirs: [][16]byte{{byte(id)}},
		Features: []kmsg.BrokerRegistrationRequestFeature{
			{Name: image.FeatureMetadata, MaxSupportedVersion: image.MetadataLatest},
		},
	}).BrokerEpoch
	beat := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: epoch, CurrentMetadataOffset: epoch}
	if res := do[*kmsg.BrokerHeartbeatResponse](t, n, beat); res.ErrorCode != 0 || res.IsFenced {
		t.Fatalf("heartbeat: %+v", res)
	}
	return controller.BrokerRef{ID: id, Epoch: epoch}
}

// fencedGroups counts the brokers that each published image fences.
type fencedGroups []int

func (g *fencedGroups) Apply(img *image.Image, d *image.Delta) {
	if len(d.LeaderChanges(img)) > 0 {
		*g = append(*g, len(d.ChangedBrokers()))
	}
}

func TestLargeFencingTakesSeveralWrites(t *testing.T) {
	for name, fence := range map[string]func(*testing.T, *node, []controller.BrokerRef) error{
		"dead": func(t *testing.T, n *node, brokers []controller.BrokerRef) error {
			return n.FenceDead(t.Context(), brokers)
		},
		"silent": func(_ *testing.T, n *node, brokers []controller.BrokerRef) error {
			var silent []controller.SilentBroker
			for _, b := range brokers {
				silent = append(silent, controller.SilentBroker{BrokerRef: b, AtMs: 1 << 60})
			}
			done := make(chan error, 1)
			n.FenceSilent(silent, func(err error) { done <- err })
			return <-done
		},
		"expired": func(*testing.T, *node, []controller.BrokerRef) error {
			time.Sleep(8500 * time.Millisecond) // the fourth broker's session began a second later
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var groups fencedGroups
				n := start(t, newDisk(t), 1<<30, &groups)
				defer n.stop(t)
				failing := []controller.BrokerRef{n.addBroker(t, 2), n.addBroker(t, 3), n.addBroker(t, 4)}
				time.Sleep(time.Second)
				n.addBroker(t, 5)
				const partitions = controller.FencedReplicasPerWrite / 4
				for i := range 2 { // two brokers together reach the limit
					topic := kmsg.CreateTopicsRequestTopic{
						Topic: fmt.Sprint(i), NumPartitions: partitions, ReplicationFactor: 4,
					}
					req := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}
					do[*kmsg.CreateTopicsResponse](t, n, req)
				}
				synctest.Wait()
				if err := fence(t, n, failing); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if want := (fencedGroups{2, 1}); !slices.Equal(groups, want) {
					t.Fatalf("brokers were fenced in groups of %v, want %v", groups, want)
				}
			})
		})
	}
}
