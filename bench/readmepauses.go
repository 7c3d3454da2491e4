package bench

import (
	"fmt"
	"strings"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// pauseWords has the text of a README's table of pauses. The clients of all rows have their default settings.
type pauseWords struct {
	heading  string
	killed   string // takes the library
	dead     string // takes the library and the role
	producer string
	consumer string
	over     string
}

var (
	englishPauses = pauseWords{
		heading:  "median pause after a failure",
		killed:   "%s producer, when a broker's process is killed",
		dead:     "%s %s, when a broker's machine dies",
		producer: "producer",
		consumer: "consumer",
		over:     "over",
	}
	chinesePauses = pauseWords{
		heading:  "故障后的中断时间（中位数）",
		killed:   "%s 生产者，broker 进程被杀死",
		dead:     "%s %s，broker 所在机器宕机",
		producer: "生产者",
		consumer: "消费者",
		over:     "超过",
	}
)

// render returns the rows for which one run has measured both systems.
func (w pauseWords) render(p pauseResults) string {
	lines := [][]string{{"[" + w.heading + "](" + pausesFile + ")", weirSide.title(), kafkaSide.title()}}
	add := func(label, ours, theirs string) {
		translate := strings.NewReplacer("over", w.over).Replace
		lines = append(lines, []string{label, translate(ours) + " s", translate(theirs) + " s"})
	}
	ours := p.kills.find("Java producer", testnode.Ours)
	theirs := p.kills.find("Java producer", testnode.Apache)
	if len(ours.Seconds) > 0 && len(theirs.Seconds) > 0 {
		add(fmt.Sprintf(w.killed, "Java"), formatMedian(ours), formatMedian(theirs))
	}
	for _, c := range []struct{ library, role, word string }{
		{"Java", "consumer", w.consumer},
		{"librdkafka", "producer", w.producer},
	} {
		ours := p.clients.formatDirectMedian(c.library, c.role, testnode.Ours)
		theirs := p.clients.formatDirectMedian(c.library, c.role, testnode.Apache)
		if ours != "" && theirs != "" {
			add(fmt.Sprintf(w.dead, c.library, c.word), ours, theirs)
		}
	}
	return markdown(lines, 1)
}

// formatDirectMedian returns a client's median pause without the proxy, or nothing if it did not run.
func (f failoverFile) formatDirectMedian(library, role string, system testnode.System) string {
	var pauses []clientlib.Pause
	for _, p := range f.Figures.Failover.Pauses {
		isClient := strings.HasPrefix(p.Client, library) && strings.HasSuffix(p.Client, role)
		if isClient && p.System == system && !p.Proxied {
			pauses = append(pauses, p)
		}
	}
	if len(pauses) == 0 {
		return ""
	}
	sortPauses(pauses)
	return formatPause(pauses[len(pauses)/2])
}
