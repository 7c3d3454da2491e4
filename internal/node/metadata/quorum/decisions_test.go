package quorum

import (
	"testing"
	"testing/synctest"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
)

// commitDecision commits a record as the controller's decision, with all that the node adds to it.
func commitDecision(t *testing.T, m *member, v records.Versioned) {
	t.Helper()
	decide := func(controller.Step) controller.Result {
		return controller.Result{Records: []records.Versioned{v}}
	}
	done := make(chan error, 1)
	m.machine.Submit("Change", m.write(decide), func(_ any, err error) { done <- err })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

func TestOnlyAnUncleanElectionIsCountedAndStoresALoss(t *testing.T) {
	for recoveryState := range int8(2) {
		synctest.Test(t, func(t *testing.T) {
			w := newNet(t)
			m := startCrowded(t, w)
			defer w.stop(m)
			synctest.Wait() // for the image with the topic
			topic, _ := m.Images().Image().Topic("t")
			id := image.PartitionID{Topic: topic.ID}

			outage := records.NewPartitionChangeRecord()
			outage.TopicID, outage.PartitionID = id.Topic, id.Partition
			election := outage
			outage.Leader, outage.Replicas = image.NoLeader, []int32{12}
			outage.Directories = make([]uuid.UUID, 1)
			commitDecision(t, m, records.Versioned{Record: &outage, Version: 1})
			election.Leader, election.LeaderRecoveryState = 12, recoveryState
			commitDecision(t, m, records.Versioned{Record: &election})

			losses := m.Images().Image().Losses(id)
			if got := m.UncleanElections(); got != int64(recoveryState) || len(losses) != int(recoveryState) {
				t.Errorf("recovery state %d: %d unclean elections, and the losses %+v", recoveryState, got, losses)
			}
		})
	}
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
