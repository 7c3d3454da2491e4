package metrics

import (
	"math"
	"time"
)

// Raft is this node's part in the metadata quorum. The counts are totals since the start.
type Raft struct {
	State         string
	Leader        int32
	Vote          int32
	Epoch         int32
	HighWatermark int64
	LogEnd        int64
	Appended      int64 // records, as the leader
	Fetched       int64 // records, from a leader
	Commits       int64 // those that CommitTime sums up
	CommitTime    time.Duration
	Requests      int64
	Responses     int64
	BytesIn       int64
	BytesOut      int64
}

const (
	raftPrefix    = "kafka_server_raftmetrics_"
	channelPrefix = "kafka_server_raftchannelmetrics_"
)

var raftTable = [...]desc{
	{raftPrefix + "current_state", "1 for this node's role in the metadata quorum.", []string{"current_state"}},
	{raftPrefix + "current_leader", "Id of the quorum's leader, -1 while unknown.", noLabels},
	{raftPrefix + "current_vote", "Id that this node voted for in this epoch, -1 for none.", noLabels},
	{raftPrefix + "current_epoch", "Epoch of the quorum.", noLabels},
	{raftPrefix + "high_watermark", "High watermark of the metadata log, -1 while unknown.", noLabels},
	{raftPrefix + "log_end_offset", "Next offset of the metadata log.", noLabels},
	{raftPrefix + "append_records_rate", "Metadata records appended as the leader, per second; recent.", noLabels},
	{raftPrefix + "fetch_records_rate", "Metadata records fetched from the leader, per second; recent.", noLabels},
	{raftPrefix + "commit_latency_avg", "Average ms from append to commit on the leader, of one append at a time; recent.", noLabels},
	{channelPrefix + "request_total", "Requests that this node sent to the quorum.", noLabels},
	{channelPrefix + "response_total", "Responses that this node received from the quorum.", noLabels},
	{channelPrefix + "outgoing_byte_total", "Bytes sent on this node's connections to the quorum.", noLabels},
	{channelPrefix + "incoming_byte_total", "Bytes received on this node's connections to the quorum.", noLabels},
}

// RegisterRaft exports what read returns at each scrape.
func (r *Registry) RegisterRaft(read func() Raft) {
	recent := newWindow(r.now(), Raft{})
	r.show(raftTable[:], func(e emitter) {
		first, s, length := recent.advance(r.now(), read)
		e.gauge(raftPrefix+"current_state", 1, s.State)
		e.gauge(raftPrefix+"current_leader", int64(s.Leader))
		e.gauge(raftPrefix+"current_vote", int64(s.Vote))
		e.gauge(raftPrefix+"current_epoch", int64(s.Epoch))
		e.gauge(raftPrefix+"high_watermark", s.HighWatermark)
		e.gauge(raftPrefix+"log_end_offset", s.LogEnd)
		e.float(raftPrefix+"append_records_rate", float64(s.Appended-first.Appended)/length.Seconds())
		e.float(raftPrefix+"fetch_records_rate", float64(s.Fetched-first.Fetched)/length.Seconds())
		latency := math.NaN()
		if n := s.Commits - first.Commits; n > 0 {
			latency = millis(s.CommitTime-first.CommitTime) / float64(n)
		}
		e.float(raftPrefix+"commit_latency_avg", latency)
		e.counter(channelPrefix+"request_total", s.Requests)
		e.counter(channelPrefix+"response_total", s.Responses)
		e.counter(channelPrefix+"outgoing_byte_total", s.BytesOut)
		e.counter(channelPrefix+"incoming_byte_total", s.BytesIn)
	})
}
