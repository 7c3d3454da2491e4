package consoleproducer

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

// replicaWarning reports that brokers refuse records for lack of in-sync replicas, while the client is still retrying them.
type replicaWarning struct {
	env *cli.Env

	mu      sync.Mutex
	refused map[string]bool // by broker: its last response had a refusal
}

func (w *replicaWarning) text() string {
	return w.env.Wording("NotEnoughReplicasException: ", "") + "Messages are rejected since there are fewer in-sync replicas than required."
}

func (w *replicaWarning) observe(broker string, resp kmsg.Response) {
	produced, ok := resp.(*kmsg.ProduceResponse)
	if !ok {
		return
	}
	refused := false
	for _, t := range produced.Topics {
		for _, p := range t.Partitions {
			refused = refused || p.ErrorCode == kerr.NotEnoughReplicas.Code || p.ErrorCode == kerr.NotEnoughReplicasAfterAppend.Code
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !refused {
		delete(w.refused, broker)
		return
	}
	if len(w.refused) == 0 {
		w.env.Errorf(w.env.Wording("WARN Got error produce response, retrying. Error: NOT_ENOUGH_REPLICAS\n%s", "Retrying after NOT_ENOUGH_REPLICAS: %s"), w.text())
		w.env.Hint("fewer replicas are in sync than min.insync.replicas, or the broker has reached its limit on producer ids " +
			"('weir doctor' shows which); records are retried until delivery.timeout.ms or --message-send-max-retries is reached")
	}
	w.refused[broker] = true
}

// explain adds the refusal to the error of a record that ran out of time or retries.
func (w *replicaWarning) explain(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	expired := errors.Is(err, kgo.ErrRecordTimeout) || errors.Is(err, kgo.ErrRecordRetries)
	switch {
	case errors.Is(err, kerr.NotEnoughReplicas):
		return &cli.Failure{Text: w.text(), Code: 1, Cause: err}
	case expired && len(w.refused) > 0:
		return fmt.Errorf("%s (%w)", w.text(), err)
	}
	return err
}
