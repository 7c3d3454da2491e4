package client

import (
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Refusals recovers the reasons for which brokers refuse the batches of one topic. The library reports only the code,
// for each record of the batch and of all later ones. The zero value is ready for use.
type Refusals struct {
	mu    sync.Mutex
	first map[int32]*refusal // by partition
}

type refusal struct {
	kmsg.ProduceResponseTopicPartition
	explained int32 // records
}

// Observe is for Options.Observe.
func (f *Refusals) Observe(_ string, resp kmsg.Response) {
	produced, ok := resp.(*kmsg.ProduceResponse)
	if !ok {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.first == nil {
		f.first = map[int32]*refusal{}
	}
	for _, t := range produced.Topics {
		for _, p := range t.Partitions {
			if IsUnwritten(kerr.ErrorForCode(p.ErrorCode)) && f.first[p.Partition] == nil {
				f.first[p.Partition] = &refusal{ProduceResponseTopicPartition: p}
			}
		}
	}
}

// HasAny reports whether a batch was refused.
func (f *Refusals) HasAny() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.first) > 0
}

// Explain returns the error of a record in the broker's words, and whether the broker has named this very record.
// It must see each record that fails, in the order of the library's callbacks.
func (f *Refusals) Explain(r *kgo.Record, err error) (isNamed bool, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	refused := f.first[r.Partition]
	code, isCode := errors.AsType[*kerr.Error](err)
	if refused == nil || !isCode || code.Code != refused.ErrorCode {
		return false, err
	}
	index := refused.explained
	refused.explained++
	at := slices.IndexFunc(refused.ErrorRecords, func(e kmsg.ProduceResponseTopicPartitionErrorRecord) bool {
		return e.RelativeOffset == index
	})
	switch {
	case at >= 0 && refused.ErrorRecords[at].ErrorMessage != nil:
		return true, Refused(code.Code, refused.ErrorRecords[at].ErrorMessage)
	case refused.ErrorMessage != nil:
		return at >= 0, Refused(code.Code, refused.ErrorMessage)
	}
	return at >= 0, err
}

// IsUnwritten reports whether a record that failed with this error is certainly not in the log.
func IsUnwritten(err error) bool {
	refusals := []error{
		kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.PolicyViolation,
		kerr.TopicAuthorizationFailed, kerr.InvalidTopicException,
	}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
