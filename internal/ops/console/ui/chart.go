package ui

import (
	"math"
	"strconv"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// Point is a value at a time.
type Point struct {
	At    time.Time
	Value float64
	// Average is the mean since the previous point, if nothing was sampled in between but the mean is known.
	Average *float64
}

// Chart is a line chart over time whose value axis starts at zero.
type Chart struct {
	Label  string               // what it shows, for screen readers
	Unit   string               // follows the latest value
	Points []Point              // in order of time
	Format func(float64) string // of values; Compact by default
	Span   time.Duration        // the least time that the axis covers
	Gap    time.Duration        // if positive, points further apart are not joined
}

// The plot is stretched to its box; the labels are HTML, so that they keep their size at any width.
const (
	plotWidth  = 1000
	plotHeight = 100
)

// LineChart draws c, with its latest value as the caption.
func LineChart(c Chart) g.Node {
	if c.Format == nil {
		c.Format = Compact
	}
	if len(c.Points) == 0 {
		return h.Div(h.Class("chart-empty"), Loading("Collecting samples…"))
	}
	from, to, top := c.bounds()
	line, area := c.paths(from, to, top)
	averages := c.averages(from, to, top)
	return h.Figure(h.Class("chart"),
		h.FigCaption(h.Strong(Text(c.Format(c.Points[len(c.Points)-1].Value))), Text(c.Unit),
			g.If(averages != "", g.Text(" · dashed: average while not watched"))),
		h.Div(h.Class("chart-y"), h.Span(Text(c.Format(top))), h.Span(Text(c.Format(top/2))), h.Span(g.Text("0"))),
		h.SVG(h.Role("img"), h.Aria("label", c.Label), g.Attr("viewBox", "0 0 1000 100"), g.Attr("preserveAspectRatio", "none"),
			g.El("path", h.Class("chart-grid"), g.Attr("d", "M0 0H1000M0 50H1000M0 100H1000")),
			g.El("path", h.Class("chart-area"), g.Attr("d", area)),
			g.El("path", h.Class("chart-average"), g.Attr("d", averages)),
			g.El("path", h.Class("chart-line"), g.Attr("d", line))),
		h.Div(h.Class("chart-x"), Clock(from), h.Span(Clock(to), g.Text(" "), Zone())),
	)
}

// bounds returns the ends of the axes.
func (c Chart) bounds() (from, to time.Time, top float64) {
	from, to = c.Points[0].At, c.Points[len(c.Points)-1].At
	for _, p := range c.Points {
		if top = max(top, p.Value); p.Average != nil {
			top = max(top, *p.Average)
		}
	}
	if earliest := to.Add(-max(c.Span, time.Second)); earliest.Before(from) {
		from = earliest
	}
	return from, to, roundUp(top)
}

// roundUp returns a round number of at least v whose half is a whole number.
func roundUp(v float64) float64 {
	if v <= 10 {
		return max(2, 2*math.Ceil(v/2))
	}
	magnitude := math.Pow(10, math.Floor(math.Log10(v)))
	for _, step := range []float64{1, 1.2, 1.6, 2, 3, 4, 6, 8} {
		if v <= step*magnitude {
			return step * magnitude
		}
	}
	return 10 * magnitude
}

func (c Chart) paths(from, to time.Time, top float64) (line, area string) {
	var lines, areas strings.Builder
	for points := c.Points; len(points) > 0; {
		n := 1
		for n < len(points) && points[n].Average == nil && (c.Gap <= 0 || points[n].At.Sub(points[n-1].At) <= c.Gap) {
			n++
		}
		xs, coordinates := make([]string, n), make([]string, n)
		for i, p := range points[:n] {
			xs[i] = plotX(p.At, from, to)
			coordinates[i] = xs[i] + " " + plotY(p.Value, top)
		}
		run := "M" + strings.Join(coordinates, "L")
		lines.WriteString(run + "h0") // a single point shows as a dot
		areas.WriteString(run + "V100H" + xs[0] + "z")
		points = points[n:]
	}
	return lines.String(), areas.String()
}

// averages returns a line that crosses each gap at its average. The gap before the first point reaches to the edge.
func (c Chart) averages(from, to time.Time, top float64) (path string) {
	start := "M0 "
	for i, p := range c.Points {
		if p.Average != nil {
			if i > 0 {
				start = "M" + plotX(c.Points[i-1].At, from, to) + " " + plotY(c.Points[i-1].Value, top) + "V"
			}
			path += start + plotY(*p.Average, top) + "H" + plotX(p.At, from, to) + "V" + plotY(p.Value, top)
		}
	}
	return path
}

func plotX(at, from, to time.Time) string {
	return decimal(plotWidth * float64(at.Sub(from)) / float64(to.Sub(from)))
}

func plotY(value, top float64) string { return decimal(plotHeight * (1 - max(0, value)/top)) }

func decimal(v float64) string { return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0") }

// Bar is a labelled horizontal bar.
type Bar struct {
	Label g.Node
	Value float64
	Text  string // the value as it is read
	Tone  Tone
}

// Scale is the axis of bars.
type Scale struct {
	Min       float64
	Max       float64 // the largest value by default
	Mark      float64 // a line across all bars, such as the high watermark
	MarkLabel string  // without it there is no line
}

// Bars draws bars on a common scale.
func Bars(scale Scale, bars ...Bar) g.Node {
	if scale.Max == 0 {
		scale.Max = scale.Mark
		for _, b := range bars {
			scale.Max = max(scale.Max, b.Value)
		}
	}
	var mark g.Node
	if scale.MarkLabel != "" {
		x := scale.percent(scale.Mark)
		mark = g.El("line", h.Class("bar-mark"), g.Attr("x1", x), g.Attr("x2", x), g.Attr("y1", "-60%"), g.Attr("y2", "160%"))
	}
	return h.Div(h.Class("bars"),
		g.Map(bars, func(b Bar) g.Node {
			return g.Group{h.Span(b.Label), bar(scale.percent(b.Value), b.Tone, mark), h.Span(h.Class("numeric"), Text(b.Text))}
		}),
		g.If(mark != nil, h.Span(h.Class("bar-legend"), Text(scale.MarkLabel))),
	)
}

// Meter draws one small bar with its text, for a table cell.
func Meter(value, limit float64, tone Tone, text string) g.Node {
	return h.Span(h.Class("meter"), bar(Scale{Max: limit}.percent(value), tone, nil), h.Span(Text(text)))
}

func (s Scale) percent(v float64) string {
	if s.Max <= s.Min {
		return "0%"
	}
	return decimal(100*max(0, min(1, (v-s.Min)/(s.Max-s.Min)))) + "%"
}

func bar(width string, tone Tone, mark g.Node) g.Node {
	if tone == "" {
		tone = Info
	}
	rect := func(class, width string) g.Node {
		return g.El("rect", h.Class(class), h.Width(width), h.Height("100%"), g.Attr("rx", "3"))
	}
	return h.SVG(h.Class("bar"), h.Aria("hidden", "true"), rect("bar-track", "100%"), rect(tone.class("fill-"), width), mark)
}
