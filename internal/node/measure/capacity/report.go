// Package capacity is the core of the forecast that says when a disk will be full, and which topics fill it.
// It also defines the report that tools read.
//
//	retention.go  the size at which a topic levels off
//	series.go     one size over time
//	history.go    the sizes of a disk's topics
//	forecast.go   when the disk will be full
//	past.go       what took the last space, if there is no such time
package capacity

import (
	"time"

	"weir/internal/common/base/meaning"
)

// ReportKey is the report that holds a Report.
const ReportKey meaning.Report[Report] = meaning.ReportCapacity

// Report describes the online log directories of one broker.
type Report struct {
	Dirs []Dir `json:"dirs"`
}

// Dir is a log directory's last measurement, and its forecast.
type Dir struct {
	Path string `json:"path"`
	// Total and Free are bytes of the volume. Total is 0 if they are unknown.
	Total int64 `json:"total"`
	Free  int64 `json:"free"`
	Forecast
}

// Forecast says where a disk is heading.
type Forecast struct {
	// WatchedMs is the length of the history, which begins again at each start of the broker.
	WatchedMs int64 `json:"watchedMs"`
	// FullInMs is the time until the disk refuses records. It is 0 if that is not expected, or has happened.
	FullInMs int64 `json:"fullInMs,omitempty"`

	// Growing has the topics that will fill the disk, the worst first. Without FullInMs, it has those that took the
	// most recently used space. It is empty if the logs took hardly any of that.
	Growing []Growth `json:"growing,omitempty"`
	// Others sums the growing topics that are too small, too many or not visible to the client.
	Others Others `json:"others,omitzero"`
	// OtherFiles is the bytes that anything else took, such as other programs or copies of replicas. It is 0 with
	// FullInMs.
	OtherFiles int64 `json:"otherFiles,omitempty"`
	// PeriodMs is the time, until now, in which the growth was measured.
	PeriodMs int64 `json:"periodMs,omitempty"`
}

// FullIn returns FullInMs as a duration.
func (f Forecast) FullIn() time.Duration { return time.Duration(f.FullInMs) * time.Millisecond }

// Growth describes a topic's replicas in one directory. Its sizes are bytes.
type Growth struct {
	Topic string `json:"topic"`
	Size  int64  `json:"size"`
	// Grown is the net growth in the period. Copies for moves and for replicas that catch up do not count.
	Grown int64 `json:"grown"`
	// StoppedMs is the time since the growth ended or slowed to a trickle, or 0 if it goes on.
	StoppedMs int64 `json:"stoppedMs,omitempty"`
	// IsSettled is set if the growth needs no action. A topic that stopped only for lack of space is not settled.
	IsSettled bool `json:"isSettled,omitempty"`
}

// MeasureRate returns the bytes per second by which a topic grew until it stopped.
func (f Forecast) MeasureRate(g Growth) float64 {
	return float64(g.Grown) * 1000 / float64(max(f.PeriodMs-g.StoppedMs, 1))
}

// Others is a sum over topics.
type Others struct {
	Topics int   `json:"topics"`
	Grown  int64 `json:"grown"`
}

func (o *Others) add(g Growth) {
	o.Topics++
	o.Grown += g.Grown
}

// HideTopics moves the topics that a client may not describe into the sums.
func (r *Report) HideTopics(isVisible func(topic string) bool) {
	for i := range r.Dirs {
		d := &r.Dirs[i]
		all := d.Growing
		d.Growing = nil
		for _, g := range all {
			if isVisible(g.Topic) {
				d.Growing = append(d.Growing, g)
			} else {
				d.Others.add(g)
			}
		}
	}
}
