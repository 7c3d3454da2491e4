package consoleproducer

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/cli"
)

const notEnoughReplicas = "NotEnoughReplicasException: Messages are rejected since there are fewer in-sync replicas than required."

// replicaWarning reports that brokers refuse records for lack of in-sync replicas, while the client is still retrying them.
// It is a kgo.Logger because the client has no hook for a retried batch.
type replicaWarning struct {
	env *cli.Env

	mu      sync.Mutex
	refused map[string]bool // by broker: its last response had a refusal
}

// Level implements kgo.Logger.
func (*replicaWarning) Level() kgo.LogLevel { return kgo.LogLevelDebug }

// Log implements kgo.Logger. It reads the summary of each produce response.
func (w *replicaWarning) Log(_ kgo.LogLevel, message string, fields ...any) {
	if message != "produced" || len(fields) != 4 {
		return
	}
	broker, _ := fields[1].(string)
	summary, _ := fields[3].(string)
	refused := strings.Contains(summary, "("+kerr.NotEnoughReplicas.Message)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !refused {
		delete(w.refused, broker)
		return
	}
	if len(w.refused) == 0 {
		w.env.Errorf("WARN Got error produce response, retrying. Error: NOT_ENOUGH_REPLICAS\n%s", notEnoughReplicas)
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
		return &cli.Failure{Text: notEnoughReplicas, Code: 1, Cause: err}
	case expired && len(w.refused) > 0:
		return fmt.Errorf("%s (%w)", notEnoughReplicas, err)
	}
	return err
}
