// Package filling explains a disk's forecast: when it will be full, which topics fill it, and who writes to them.
// It is pure. The doctor and the console present its results.
package filling

import (
	"fmt"
	"strings"

	"weir/internal/node/measure/capacity"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

const (
	maxTopics  = 3
	maxWriters = 2
	// minNamedShare keeps a small application from being named beside the one that fills its topic.
	minNamedShare = 0.1
)

// Writer is a client that has written to a topic while it grew.
type Writer struct {
	traffic.Client
	// Share is its part of the topic's writes, or 0 if that is unknown.
	Share float64
}

// ListTopics returns the names of the topics that Describe names.
func ListTopics(f capacity.Forecast) (names []string) {
	for _, g := range f.Growing[:min(len(f.Growing), maxTopics)] {
		names = append(names, g.Topic)
	}
	return names
}

// FindWriters returns the writers of a growing topic, the heaviest first. use may be nil.
func FindWriters(f capacity.Forecast, g capacity.Growth, use *load.TopicUse) (writers []Writer) {
	if use == nil {
		return nil
	}
	var total float64
	for _, u := range use.Writes.Users {
		if u.Kind != traffic.Node && (u.BytesPerSecond > 0 || u.Last.AgeMs <= f.PeriodMs) {
			writers = append(writers, Writer{u.Client, u.BytesPerSecond})
			total += u.BytesPerSecond
		}
	}
	// On a full disk only a few small writes succeed, and those say nothing about who has filled it.
	ratesExplain := total > 0 && total >= f.MeasureRate(g)/2
	isAlone := len(writers) == 1 && !use.Writes.Omitted && len(use.Unmeasured) == 0
	for i := range writers {
		switch {
		case ratesExplain:
			writers[i].Share /= total
		case isAlone:
			writers[i].Share = 1
		default:
			writers[i].Share = 0
		}
	}
	return writers
}

// Describe returns a clause about the topics that have grown, and their writers.
func Describe(f capacity.Forecast, uses map[string]*load.TopicUse) string {
	if f.PeriodMs == 0 {
		return "the topics have hardly grown in the " + FormatTime(f.WatchedMs) + " that the broker has watched"
	}
	var parts []string
	others := f.Others
	for i, g := range f.Growing {
		if i >= maxTopics {
			others.Topics++
			others.Grown += g.Grown
			continue
		}
		writers := describeWriters(FindWriters(f, g, uses[g.Topic]))
		var until string
		if g.StoppedMs > 0 {
			until = " until " + FormatTime(g.StoppedMs) + " ago"
		}
		parts = append(parts, fmt.Sprintf("%s grew by %s%s (%s)", g.Topic, cli.Size(g.Grown), until, writers))
	}
	var most int64
	if len(f.Growing) > 0 {
		most = f.Growing[0].Grown
	}
	if others.Grown > max(most, f.OtherFiles)/10 {
		subject := "other topics"
		if len(parts) == 0 {
			subject = "small topics, or those that this client may not describe, grew"
		}
		parts = append(parts, subject+" by "+cli.Size(others.Grown))
	}
	if len(parts) == 0 || f.OtherFiles > most/2 {
		parts = append(parts, "other files or copies of replicas took "+cli.Size(f.OtherFiles))
	}
	return "in the last " + FormatTime(f.PeriodMs) + ", " + strings.Join(parts, ", ")
}

func describeWriters(writers []Writer) string {
	if len(writers) == 0 {
		return "no writer is known"
	}
	var names []string
	for i, w := range writers[:min(len(writers), maxWriters)] {
		if i == 0 || w.Share >= minNamedShare || writers[0].Share == 0 {
			names = append(names, waste.DescribeClient(w.Client))
		}
	}
	if rest := len(writers) - len(names); rest > 0 {
		return fmt.Sprintf("written by %s and %d more", strings.Join(names, ", "), rest)
	}
	return "written by " + strings.Join(names, " and ")
}

// FormatTime rounds milliseconds, because a forecast is no more exact than that.
func FormatTime(ms int64) string { return amount.Roughly(max(float64(ms)/1000, 2)) }
