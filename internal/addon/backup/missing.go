package backup

import (
	"context"
	"path"
	"slices"
	"strings"

	"weir/internal/addon/tier/store"
)

// sampledLogs bounds the listings that a run spends on a backup that is whole.
const sampledLogs = 32

// TopicLog is a log with its topic.
type TopicLog struct {
	Topic *Topic
	Log   Log
}

// FindBroken returns logs of the previous point that have lost chunks, for example to a bucket's lifecycle rule.
// Every point that continued such a log would lack them too.
//
// Runs check the logs in turns. If one is broken, the run checks them all.
func (w *Writer) FindBroken(ctx context.Context) ([]TopicLog, error) {
	if w.Previous == nil {
		return nil, nil
	}
	var all, sample []TopicLog
	for i := range w.Previous.Topics {
		all = append(all, listStored(&w.Previous.Topics[i])...)
	}
	turns := int64(len(all)+sampledLogs-1) / sampledLogs
	for i, l := range all {
		if int64(i)%turns == w.Number%turns {
			sample = append(sample, l)
		}
	}
	broken, err := w.repository.keepBroken(ctx, sample)
	if err != nil || len(broken) == 0 || turns == 1 {
		return broken, err
	}
	return w.repository.keepBroken(ctx, all)
}

// FindBroken returns the logs of some topics that have lost chunks. It takes one listing for each log with records.
func (r *Repository) FindBroken(ctx context.Context, topics []*Topic) ([]TopicLog, error) {
	var all []TopicLog
	for _, t := range topics {
		all = append(all, listStored(t)...)
	}
	return r.keepBroken(ctx, all)
}

func listStored(t *Topic) (logs []TopicLog) {
	for _, l := range t.Logs {
		if !l.IsEmpty() {
			logs = append(logs, TopicLog{Topic: t, Log: l})
		}
	}
	return logs
}

func (r *Repository) keepBroken(ctx context.Context, logs []TopicLog) ([]TopicLog, error) {
	broken := make([]TopicLog, len(logs))
	err := r.runParallel(ctx, len(logs), func(ctx context.Context, i int) error {
		return r.retry(ctx, func() error {
			missing, err := r.countMissing(ctx, logs[i].Topic, logs[i].Log)
			if err == nil && missing > 0 {
				broken[i] = logs[i]
			}
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(broken, func(l TopicLog) bool { return l.Topic == nil }), nil
}

func (r *Repository) countMissing(ctx context.Context, t *Topic, l Log) (int64, error) {
	missing := l.Next - l.First
	folder, _ := path.Split(chunkKey(t, l, 0))
	err := r.o.Store.List(ctx, r.o.Prefix+folder, func(o store.Object) error {
		name, isChunk := parseChunkKey(strings.TrimPrefix(o.Key, r.o.Prefix))
		if isChunk && l.has(name.chunkID) {
			missing--
		}
		return nil
	})
	return missing, err
}
