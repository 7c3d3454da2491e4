package bench

import (
	"fmt"
	"html"
	"strings"
)

// The chart has no background. Its colours have enough contrast on both white and black.
const (
	chartText = "#737b85"
	chartBar  = "#2f81f7"

	labelWidth = 255
	panelWidth = 300
	barWidth   = 220 // of the longest bar in a panel
	chartTop   = 52
	rowHeight  = 30
)

// chart draws Weir's ratios for the stock clients as SVG, with a line for Apache Kafka.
func chart(f resultFile) string {
	var b strings.Builder
	width, bottom := labelWidth+2*panelWidth, chartTop+rowHeight*len(stockClients)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`font-family="Helvetica, Arial, sans-serif" font-size="14" fill="%s">`+"\n", width, bottom+28, chartText)
	b.WriteString("<title>Weir's rate and CPU time with stock clients, relative to Apache Kafka</title>\n")
	text := func(x, y int, attributes, s string) {
		fmt.Fprintf(&b, `<text x="%d" y="%d"%s>%s</text>`+"\n", x, y, attributes, html.EscapeString(s))
	}
	for i, h := range stockClients {
		text(labelWidth-12, chartTop+i*rowHeight+19, ` text-anchor="end"`, h.label)
	}
	for p, panel := range []struct {
		row   string
		title string
		hint  string
	}{{rateRow, "Weir's records per second", "more is better"}, {cpuRow, "Weir's CPU time per GB", "less is better"}} {
		left, longest := labelWidth+p*panelWidth, 1.0
		ratios := make([]float64, len(stockClients))
		for i, h := range stockClients {
			if r := f.row(h.workload, panel.row); r != nil {
				ratios[i], _ = r.ratio(kafkaSide)
				longest = max(longest, ratios[i])
			}
		}
		text(left, 18, ` font-weight="bold"`, panel.title)
		text(left, 37, "", panel.hint)
		line := left + int(barWidth/longest)
		for i, ratio := range ratios {
			y, length, label := chartTop+i*rowHeight, int(barWidth*ratio/longest), readable(ratio)+"×"
			if ratio == 0 {
				label = "n/a"
			}
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="20" rx="2" fill="%s"/>`+"\n", left, y+4, length, chartBar)
			x := left + length + 6
			if x < line+6 && x+46 > line { // the line would cross the label
				x = line + 6
			}
			text(x, y+19, ` font-weight="bold"`, label)
		}
		fmt.Fprintf(&b, `<path d="M%d %dV%d" stroke="%s" stroke-width="1.5" stroke-dasharray="4 3"/>`+"\n", line, chartTop-4, bottom+4, chartText)
		text(line, bottom+20, ` text-anchor="middle"`, "Apache Kafka = 1")
	}
	b.WriteString("</svg>\n")
	return b.String()
}
