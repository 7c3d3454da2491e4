package replication

import (
	"slices"
	"testing"
	"testing/synctest"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// queuePause is a job that holds up a batch before it changes any setting or role.
type queuePause struct {
	e              *hungEnv
	began, resumed chan struct{}
}

// pauseDiskA adds a pause to the next batch of /a.
func (e *hungEnv) pauseDiskA() queuePause {
	pause := queuePause{e: e, began: make(chan struct{}), resumed: make(chan struct{})}
	job := func(*view) {
		close(pause.began)
		select {
		case <-pause.resumed:
		case <-e.t.Context().Done():
		}
	}
	work := e.dispatcher.submit(func(p *plan) { p.addJob(checkpoint.TopicPartition{Topic: "a"}, job) })
	e.dispatcher.startWorkers(work.batches)
	return pause
}

// awaitStall returns when images no longer wait for the paused disk.
func (p queuePause) awaitStall() {
	<-p.began
	p.e.clock.Advance(dirs.ApplyStallTime)
}

func (p queuePause) resume() { close(p.resumed) }

func replicasChange(topic uuid.UUID, replicas ...int32) records.Metadata {
	r := records.NewPartitionChangeRecord()
	r.TopicID = topic
	r.PartitionID = 0
	r.Replicas = replicas
	for range replicas {
		r.Directories = append(r.Directories, uuid.DirUnassigned)
	}
	return &r
}

func TestReplicaThatReturnsToALaggingDiskGetsTheSettingsThatItMissed(t *testing.T) {
	e := newHungEnv(t)
	e.replay(leaderChange(t1, image.NoLeader))
	pause := e.pauseDiskA()
	pause.awaitStall()
	e.replay(replicasChange(t1, self+1))
	e.replay(topicSetting("a", "min.insync.replicas", "2"))
	e.replay(replicasChange(t1, self+1, self))
	pause.resume()
	e.await("the disk has caught up", e.dispatcher.isIdle)
	if got := e.get(t1, 0).Log().Config().MinInsyncReplicas; got != 2 {
		t.Errorf("min.insync.replicas is %d; want 2", got)
	}
}

func TestReplicaThatReturnsToALaggingDiskKeepsItsRecords(t *testing.T) {
	e := newHungEnv(t)
	e.replay(leaderChange(t1, image.NoLeader))
	pause := e.pauseDiskA()
	pause.awaitStall()
	e.replay(replicasChange(t1, self+1))
	e.replay(replicasChange(t1, self+1, self))
	pause.resume()
	e.await("the disk has caught up", e.dispatcher.isIdle)
	if got := e.get(t1, 0).Log().LogEnd(); got != 1 {
		t.Errorf("the log has %d records; want 1", got)
	}
}

func TestStateOfAMirrorIsNotPublishedBeforeALaggingDiskHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newHungEnv(t)
		pause := e.pauseDiskA()
		pause.awaitStall()
		applied := runBeside(func() { e.replay(withMirror(mirror.Topic{State: mirror.Paused})...) })
		synctest.Wait()
		e.clock.Advance(maxApplyWait)
		synctest.Wait()
		if applied() {
			t.Error("the image was published while a replica still accepted producers' writes")
		}
		pause.resume()
		e.await("the image is applied", applied)
	})
}

func TestLaggingDiskStopsADeposedLeaderWhosePartitionHasChangedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		change records.Metadata
		leads  bool
	}{
		"deposed":          {leaderChange(t1, image.NoLeader), false},
		"still the leader": {replicasChange(t1, self, self+1), true},
	} {
		t.Run(name, func(t *testing.T) {
			e := newHungEnv(t)
			first := e.pauseDiskA()
			first.awaitStall()
			e.replay(c.change)
			second := e.pauseDiskA()
			first.resume()
			second.awaitStall()

			e.replay(replicasChange(t1, self, self+1, self+2))
			third := e.pauseDiskA()
			second.resume()
			third.awaitStall()
			if leads := e.get(t1, 0).Status().Leading; leads != c.leads {
				t.Errorf("after the batch with the change, Leading is %t; want %t", leads, c.leads)
			}
		})
	}
}

func TestLaggingDiskOpensAReplicaWhoseTopicIsNoLongerTiered(t *testing.T) {
	e := newHungEnv(t)
	first := e.pauseDiskA()
	first.awaitStall()
	e.replay(topicSetting("a", "remote.storage.enable", "true"))
	second := e.pauseDiskA()
	first.resume()
	second.awaitStall()

	e.replay(topicSetting("a", "remote.storage.enable", "false"))
	second.resume()
	e.await("the disk has caught up", e.dispatcher.isIdle)
	if !e.get(t1, 0).Status().Leading {
		t.Error("the replica does not lead")
	}
}

func TestReportsNameADirectoryOnlyWhileTheyLeaveItOut(t *testing.T) {
	e := newEnv(t)
	for _, want := range [][]string{{"/a"}, nil} {
		e.SetStalled(dirA, want != nil)
		damage, damageErr := e.Damage()
		truncations, truncationsErr := e.Truncations()
		e.noError(damageErr, truncationsErr)
		if !slices.Equal(damage.Unread, want) || !slices.Equal(truncations.Unread, want) {
			t.Errorf("the reports name %q and %q as unread; want %q", damage.Unread, truncations.Unread, want)
		}
	}
}
