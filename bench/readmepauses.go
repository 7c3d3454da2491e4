package bench

import (
	"fmt"
	"slices"
	"strings"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// pauseWords has the text of a README's table of pauses. The clients of all rows have their default settings.
type pauseWords struct {
	heading  string
	killed   string // takes the library
	dead     string // takes the library and the role
	proxied  string // is appended to dead
	producer string
	consumer string
	over     string
	cell     string // takes the median and the number of samples
}

var (
	englishPauses = pauseWords{
		heading:  "median pause after a failure",
		killed:   "%s producer, when a broker's process is killed",
		dead:     "%s %s, when a broker's machine dies",
		proxied:  ", behind HAProxy",
		producer: "producer",
		consumer: "consumer",
		over:     "over",
		cell:     "%s s (%d samples)",
	}
	chinesePauses = pauseWords{
		heading:  "故障后的中断时间（中位数）",
		killed:   "%s 生产者，broker 进程被杀死",
		dead:     "%s %s，broker 所在机器宕机",
		proxied:  "，经过 HAProxy",
		producer: "生产者",
		consumer: "消费者",
		over:     "超过",
		cell:     "%s s（%d 个样本）",
	}
)

// render returns the rows for which one run has measured both systems.
func (w pauseWords) render(p pauseResults) string {
	releases := slices.Compact([]string{p.clients.Release, p.kills.Release})
	title := strings.TrimSpace(weirSide.title() + " " + strings.Join(releases, ", "))
	lines := [][]string{{"[" + w.heading + "](" + pausesFile + ")", title, kafkaSide.title()}}
	for _, c := range []struct {
		library, role, word string
		isProxied           bool
	}{
		{"Java", "producer", w.producer, false},
		{"Java", "producer", w.producer, true},
		{"Java", "consumer", w.consumer, false},
		{"librdkafka", "producer", w.producer, false},
	} {
		ours := p.clients.findPauses(c.library, c.role, testnode.Ours, c.isProxied)
		theirs := p.clients.findPauses(c.library, c.role, testnode.Apache, c.isProxied)
		if len(ours) == 0 || len(theirs) == 0 {
			continue
		}
		label := fmt.Sprintf(w.dead, c.library, c.word)
		if c.isProxied {
			label += w.proxied
		}
		lines = append(lines, []string{
			label,
			w.formatCell(formatPause(ours[len(ours)/2]), len(ours)),
			w.formatCell(formatPause(theirs[len(theirs)/2]), len(theirs)),
		})
	}
	ours := p.kills.find("Java producer", testnode.Ours)
	theirs := p.kills.find("Java producer", testnode.Apache)
	if len(ours.Seconds) > 0 && len(theirs.Seconds) > 0 {
		lines = append(lines, []string{
			fmt.Sprintf(w.killed, "Java"),
			w.formatCell(formatMedian(ours), len(ours.Seconds)),
			w.formatCell(formatMedian(theirs), len(theirs.Seconds)),
		})
	}
	return markdown(lines, 1)
}

func (w pauseWords) formatCell(seconds string, samples int) string {
	return fmt.Sprintf(w.cell, strings.ReplaceAll(seconds, "over", w.over), samples)
}

// findPauses returns a client's pauses with or without the proxy, the shortest first.
func (f failoverFile) findPauses(library, role string, system testnode.System, isProxied bool) []clientlib.Pause {
	var pauses []clientlib.Pause
	for _, p := range f.Figures.Failover.Pauses {
		isClient := strings.HasPrefix(p.Client, library) && strings.HasSuffix(p.Client, role)
		if isClient && p.System == system && p.Proxied == isProxied {
			pauses = append(pauses, p)
		}
	}
	sortPauses(pauses)
	return pauses
}
