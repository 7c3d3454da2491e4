package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/node/storage/storagetest"
)

func (r *rig) requireTwoInSync() {
	cfg := storagetest.Config()
	cfg.MinInsyncReplicas = 2
	r.replica(0).SetConfig(cfg)
}

// newProduceWith returns a handler under the cluster's dynamic settings.
func (r *rig) newProduceWith(cluster map[string]string) *Produce {
	const node = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"
	static, _, err := config.Load("test", []byte(node), nil)
	if err != nil {
		r.Fatal(err)
	}
	p := r.newProduce()
	p.Configs = staticConfigs{config.NewEffective(static, cluster, nil)}
	return p
}

func TestAcksOneWaitsForTheCommitWhateverItsTimeout(t *testing.T) {
	r, req := newRig(t, 1, 1, 2), produceRequest(1, 0)
	req.TimeoutMillis = 0
	p := r.pending(r.newProduceWith(nil).Handle(t.Context(), r.call(), req))
	if p.Timeout != minAcksOneTimeout {
		t.Errorf("the timeout is %v", p.Timeout)
	}
	r.follow(0, 1)
	<-p.Done
	if row := r.rows(p.Finish())[0]; row.ErrorCode != 0 || row.BaseOffset != 0 {
		t.Errorf("got %+v", row)
	}
}

func TestAcksOneIsRefusedBelowTheMinimum(t *testing.T) {
	r := newRig(t, 1, 1)
	r.requireTwoInSync()
	row := r.rows(r.newProduceWith(nil).Handle(t.Context(), r.call(), produceRequest(1, 0)))[0]
	if end := r.replica(0).Log().LogEnd(); row.ErrorCode != kerr.NotEnoughReplicas.Code || end != 0 {
		t.Errorf("got %v, and %d records are stored", kerr.ErrorForCode(row.ErrorCode), end)
	}
}

func TestSettingRestoresKafkasMeaningOfAcksOne(t *testing.T) {
	r := newRig(t, 1, 1)
	r.requireTwoInSync()
	p := r.newProduceWith(map[string]string{"weir.acks.one.commit.enable": "false"})
	for acks, want := range map[int16]int16{1: 0, -1: kerr.NotEnoughReplicas.Code} {
		if got := r.rows(p.Handle(t.Context(), r.call(), produceRequest(acks, 0)))[0].ErrorCode; got != want {
			t.Errorf("acks=%d: got error %d, want %d", acks, got, want)
		}
	}
}
