package quorum

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
	"weir/internal/metadata/controller"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

// commitDecision commits a record as the controller's decision, with all that the node adds to it.
func commitDecision(t *testing.T, m *member, v records.Versioned, witnessed ...image.PartitionID) {
	t.Helper()
	decide := func(controller.Step) controller.Result {
		return controller.Result{Records: []records.Versioned{v}, Witnessed: witnessed}
	}
	done := make(chan error, 1)
	m.machine.Submit("Change", m.write(decide), func(_ any, err error) { done <- err })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

func TestUncleanElectionIsCountedUnlessEveryCommittedRecordIsKept(t *testing.T) {
	const none = -1
	for name, c := range map[string]struct {
		replicas  []int32 // 21 has flushed topic t, 22 all topics and 23 another one
		witnessed int32   // a partition
		want      int64
	}{
		"only replica":                  {[]int32{12}, none, 1},
		"only replica, flushed":         {[]int32{21}, none, 0},
		"only replica, another topic":   {[]int32{23}, none, 1},
		"flushed replicas":              {[]int32{21, 22}, none, 1},
		"witness":                       {[]int32{12, 21}, 0, 0},
		"witness for another partition": {[]int32{12, 21}, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newNet(t)
				m := startCrowded(t, w)
				defer w.stop(m)
				for i, topics := range []string{"only:t", "except:u", "only:u"} {
					req := registration(21 + int32(i))
					flushed := kmsg.BrokerRegistrationRequestFeature{Name: meaning.FeatureFlushedPrefix + topics}
					req.Features = append(req.Features, flushed)
					if _, err := m.Do(t.Context(), req); err != nil {
						t.Fatal(err)
					}
				}
				synctest.Wait()
				topic, _ := m.Images().Image().Topic("t")
				id := image.PartitionID{Topic: topic.ID}

				outage := records.NewPartitionChangeRecord()
				outage.TopicID, outage.PartitionID = id.Topic, id.Partition
				election := outage
				outage.Leader, outage.Replicas = image.NoLeader, c.replicas
				outage.Directories = make([]uuid.UUID, len(c.replicas))
				commitDecision(t, m, records.Versioned{Record: &outage, Version: 1})
				election.Leader, election.LeaderRecoveryState = c.replicas[0], 1
				witnessed := image.PartitionID{Topic: topic.ID, Partition: c.witnessed}
				commitDecision(t, m, records.Versioned{Record: &election}, witnessed)

				if got := m.UncleanElections(); got != c.want {
					t.Errorf("%d unclean elections, want %d", got, c.want)
				}
				losses := m.Images().Image().Losses(id)
				if len(losses) != 1 || losses.Last().Witnessed != (c.witnessed == id.Partition) {
					t.Errorf("the losses are %+v", losses)
				}
			})
		})
	}
}

func TestRemovedSettingKeepsRecordsForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		m := startCrowded(t, w)
		defer w.stop(m)
		topic := image.Resource{Type: image.ResourceTopic, Name: "t"}
		commitDecision(t, m, image.ConfigRecord(topic, "retention.ms", new("-1")))
		commitDecision(t, m, image.ConfigRecord(topic, "retention.ms", nil))
		former := slices.Collect(policy.AllFormer(m.Images().Image()))
		if len(former) != 1 || former[0].Value != "-1" {
			t.Fatalf("the former settings are %+v", former)
		}
		if left := time.Until(time.UnixMilli(former[0].UntilMs)); left.Round(time.Minute) != 24*time.Hour {
			t.Errorf("the setting ends in %v", left)
		}
	})
}

func TestMinimumOfASmallTopicFollowsTheClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = "min.insync.replicas"
		w := newNet(t)
		m := startCrowded(t, w)
		defer w.stop(m)
		elr := records.NewFeatureLevelRecord()
		elr.Name, elr.FeatureLevel = "eligible.leader.replicas.version", 1
		commitDecision(t, m, records.Versioned{Record: &elr})
		for _, c := range []struct{ cluster, want string }{{meaning.BuiltInMinISR, meaning.LoweredMinISR}, {"2", ""}} {
			commitDecision(t, m, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, &c.cluster))
			if got := m.Images().Image().Configs(image.ResourceTopic, "t")[key]; got != c.want {
				t.Errorf("with %q for the cluster, the topic has %q, want %q", c.cluster, got, c.want)
			}
		}
	})
}
