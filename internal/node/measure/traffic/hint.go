package traffic

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"weir/internal/common/protocol/uuid"
)

// NoEpoch stands for a run that has not stopped cleanly.
const NoEpoch = -1

const hintVersion = 1

// Hint is the topics' use as it is kept over a restart.
type Hint struct {
	Version int `json:"version"`
	// StoppedEpoch is the broker epoch of the run that wrote the hint after its last request, or NoEpoch.
	StoppedEpoch int64       `json:"stoppedEpoch"`
	Brokers      []int32     `json:"brokers"`
	Topics       []HintTopic `json:"topics"`
}

// HintTopic is one topic of a Hint.
type HintTopic struct {
	ID uuid.UUID `json:"id"`
	TopicUse
}

// Save returns what Restore needs.
func (t *Table) Save(stoppedEpoch int64, now ClockReading) Hint {
	h := Hint{Version: hintVersion, StoppedEpoch: stoppedEpoch, Brokers: t.brokers}
	h.Topics = make([]HintTopic, 0, len(t.topics))
	for id := range t.topics {
		h.Topics = append(h.Topics, HintTopic{id, t.DescribeTopic(id, now)})
	}
	return h
}

// Restore fills a new table. Watching continues only if the hint is from the end of the broker's previous run, whose
// epoch is cleanEpoch. After a crash or a run of another program, uses may be missing.
func (t *Table) Restore(h Hint, cleanEpoch int64, now ClockReading) {
	isComplete := cleanEpoch >= 0 && h.StoppedEpoch == cleanEpoch
	t.brokers = h.Brokers
	for _, saved := range h.Topics {
		restored := t.findTopic(saved.ID, "", now)
		restored.writes, restored.reads = t.restoreActivity(saved.Writes, now), t.restoreActivity(saved.Reads, now)
		if isComplete {
			restored.sinceMs = now.MonotonicMs - saved.WatchedMs
			t.sinceMs = min(t.sinceMs, restored.sinceMs)
		}
	}
}

func (t *Table) restoreActivity(saved Activity, now ClockReading) activity {
	if saved.Last == nil {
		return activity{}
	}
	restore := func(l Last) ClockReading { return ClockReading{now.MonotonicMs - l.AgeMs, l.WallMs} }
	s := activity{isUsed: true, omitted: saved.Omitted, last: restore(*saved.Last)}
	for _, u := range saved.Users {
		s.users = append(s.users, &user{client: u.Client, last: restore(u.Last)})
		t.users++
	}
	return s
}

// Encode returns a line with a checksum, and then the hint as JSON. It sorts the topics.
func (h Hint) Encode() ([]byte, error) {
	slices.SortFunc(h.Topics, func(a, b HintTopic) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	body, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "%s\n%s", checksum(body), body), nil
}

func checksum(body []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(body)) }

// ParseHint is the inverse of Encode.
func ParseHint(data []byte) (Hint, error) {
	sum, body, _ := bytes.Cut(data, []byte("\n"))
	if string(sum) != checksum(body) {
		return Hint{}, errors.New("wrong checksum")
	}
	var h Hint
	if err := json.Unmarshal(body, &h); err != nil {
		return Hint{}, err
	}
	if h.Version != hintVersion {
		return Hint{}, fmt.Errorf("unknown version %d", h.Version)
	}
	return h, nil
}
