package consoleconsumer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

// progress tells a consumer that has read everything from one that cannot read.
type progress struct {
	env      *cli.Env
	served   atomic.Bool // a broker has responded
	fetching atomic.Bool // a fetch was sent

	mu      sync.Mutex
	refusal string              // the last one since records arrived
	hinted  map[string]bool     // by refusal
	names   map[[16]byte]string // of topics, by id
}

func newProgress(e *cli.Env) *progress {
	return &progress{env: e, hinted: map[string]bool{}, names: map[[16]byte]string{}}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (p *progress) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() || key == kmsg.ShareFetch.Int16() {
		p.fetching.Store(true)
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (p *progress) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e2e kgo.BrokerE2E) {
	if e2e.Err() == nil {
		p.served.Store(true)
	}
}

// observe finds the errors of a leader that cannot read its log, which the library retries forever.
func (p *progress) observe(_ string, resp kmsg.Response) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		for _, t := range resp.Topics {
			p.names[t.TopicID] = *cmp.Or(t.Topic, new(""))
		}
	case *kmsg.FetchResponse:
		for _, t := range resp.Topics {
			p.checkLocked(t, kerr.KafkaStorageError)
			p.checkLocked(t, kerr.CorruptMessage)
		}
	}
}

func (p *progress) checkLocked(t kmsg.FetchResponseTopic, failure *kerr.Error) {
	var unreadable []int32
	for _, one := range t.Partitions {
		if one.ErrorCode == failure.Code {
			unreadable = append(unreadable, one.Partition)
		}
	}
	if slices.Sort(unreadable); unreadable == nil {
		return
	}
	p.refusal = fmt.Sprintf("the leader cannot read %s%v (%s)", cmp.Or(t.Topic, p.names[t.TopicID]), unreadable, failure.Message)
	if !p.hinted[p.refusal] {
		p.hinted[p.refusal] = true
		p.env.Hint("%s: the next records are damaged, or its disk has failed; still trying. weir doctor shows which", p.refusal)
	}
}

func (p *progress) noteRecords() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refusal = ""
}

// explainTimeout returns an error if --timeout-ms has passed because records could not be read.
func (p *progress) explainTimeout() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.refusal != "":
		return errors.New("stopped before the end: " + p.refusal)
	case !p.served.Load():
		return errors.New("no broker has responded within --timeout-ms")
	case !p.fetching.Load():
		p.env.Hint("--timeout-ms has passed before this consumer had a partition to read, so records may remain")
	}
	return nil
}
