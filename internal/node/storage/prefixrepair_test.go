package storage

import (
	"context"
	"errors"
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
)

func TestLostSnapshotIsRestoredFromRemoteStorage(t *testing.T) {
	for _, aligned := range []bool{true, false} {
		e := lostHeadState(t)
		if !aligned {
			e.segments[1].EndOffset++
		}
		e.stop()
		check(t, e.fs.Remove(snapshotPath(testDir, 6, "")))
		e.restart(e.fs)
		e.wantHeadStateLost(true)
		p, err := e.log.Prefix().DownloadProducers(t.Context())
		check(t, err)
		check(t, e.log.RestoreProducers(p))
		e.wantHeadStateLost(false)
		if e.wantAbortFromTheHead(); !e.log.Health().HasSuspects() {
			t.Error("the transaction index is not rebuilt")
		}
		e.segments = nil
		if _, err := e.log.Prefix().DownloadProducers(t.Context()); !errors.Is(err, ErrNoCopy) {
			t.Errorf("without copies: %v", err)
		}
	}
}

func TestOnlyReplicaSurvivesAnyFlipInItsEpochs(t *testing.T) {
	const file = testDir + "/leader-epoch-checkpoint"
	for _, remote := range [][]int64{{0}, {0, 2, 4}} {
		for bit := range 8 * len("0\n3\n1 0\n2 2\n") {
			e := newTieredEnv(t)
			e.offload(remote...)
			e.stop()
			e.flipBit(file, bit)
			e.restart(e.fs)
			_, err := e.log.SettlePrefix(true)
			if check(t, err); !slices.Equal(e.log.Epochs(), allEpochs()) || e.log.Audit(3).Damage != nil {
				t.Errorf("copies %v, bit %d: %+v, %v", remote, bit, e.log.Prefix().Tiers(), e.log.Audit(3).Damage)
			}
		}
	}
}

func TestAcceptedContradictionKeepsTheLogStart(t *testing.T) {
	e, epochs := newTieredEnv(t), allEpochs()
	e.offload(0)
	e.stop()
	epochs[0].Epoch = 0
	check(t, writeEpochs(e.log.fs, testDir, epochs))
	e.restart(e.fs)
	e.settle()
	check(t, e.log.AcceptLoss())
	e.want(0, 2)
}

// withLostCopy fails the reads of one segment.
type withLostCopy struct {
	Remote
	id uuid.UUID
}

func (r withLostCopy) ReadState(ctx context.Context, topic uuid.UUID, partition int32, s RemoteSegment) (epochs, producers []byte, err error) {
	if s.ID == r.id {
		return nil, nil, ErrNoCopy
	}
	return r.Remote.ReadState(ctx, topic, partition, s)
}

func TestLostCopyAndItsReplacementAreBothTried(t *testing.T) {
	e := lostHeadState(t)
	again, rp := *e.segments[1], e.log.Prefix()
	again.ID = uuid.UUID{99}
	e.segments = append(e.segments, &again)
	for _, id := range []uuid.UUID{e.segments[1].ID, again.ID} {
		rp.remote = withLostCopy{e, id}
		want := e.uploads[again.StartOffset].ProducerSnapshot
		p, err := rp.DownloadProducers(t.Context())
		if err != nil || !slices.Equal(p.Producers, want) {
			t.Errorf("snapshot %x, %v", p.Producers, err)
		}
		last, err := rp.NewestCopy(0, 99)
		check(t, err)
		p, err = rp.DownloadState(t.Context(), last)
		if err != nil || !slices.Equal(p.Producers, want) {
			t.Errorf("state %x, %v", p.Producers, err)
		}
	}
}
