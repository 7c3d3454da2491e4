package overview

import (
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

func recordsStat(s *watch.Snapshot) ui.Stat {
	stat := ui.Stat{Label: "Records written", Value: "–", Note: "per second"}
	if n := len(s.Samples); n > 0 && time.Since(s.Samples[n-1].At) < 2*watch.MaxSampleInterval {
		stat.Value = ui.Compact(s.Samples[n-1].Records)
	}
	return stat
}

func throughputCards(s *watch.Snapshot) g.Node {
	var records, bytes []ui.Point
	for _, sample := range s.Samples {
		record, size := ui.Point{At: sample.At, Value: sample.Records}, ui.Point{At: sample.At, Value: sample.Bytes}
		if pause := sample.Pause; pause != nil {
			if record.Average = &pause.Records; pause.Bytes >= 0 {
				size.Average = &pause.Bytes
			}
		}
		if records = append(records, record); sample.Bytes >= 0 {
			bytes = append(bytes, size)
		}
	}
	chart := func(label string, points []ui.Point, format func(float64) string) g.Node {
		return ui.LineChart(ui.Chart{
			Label: label, Unit: "per second", Points: points, Format: format,
			Span: time.Minute, Gap: watch.MaxSampleInterval + time.Second,
		})
	}
	written := ui.CardWith("Records written", ui.Muted("from end offsets"),
		chart("Records written per second", records, nil))
	growth := chart("Bytes written per second", bytes, func(v float64) string { return ui.Size(int64(v)) })
	if web.IsDenied(s.SizesErr) {
		return written
	}
	return g.Group{
		written,
		ui.CardWith("Bytes written", ui.Muted("from the leaders' log sizes"), growth,
			g.Iff(s.SizesErr != nil, func() g.Node {
				return ui.Muted("Log sizes are unavailable: " + s.SizesErr.Error())
			})),
	}
}
