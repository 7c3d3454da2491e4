package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// These lines enclose the generated part of a README.
const (
	readmeBegin = "<!-- Generated from bench/results by bench/readme.go. -->\n"
	readmeEnd   = "\n<!-- End of the generated part. -->\n"
)

// headline is a row of the READMEs. The choice is fixed, so that it does not depend on which system wins.
type headline struct {
	workload string
	row      string
	english  string
	chinese  string
}

var headlines = []headline{
	{"start", startRow, "time from a node's start to its first response", "节点从启动到首次响应的时间"},
	{"start", idleRow, "resident memory of an idle node", "一个空闲节点的常驻内存"},
}

// pairedHeadlines are the rows of the READMEs' table of paired loads.
var pairedHeadlines = []headline{
	{"java-capped", rateRow, "write rate of Java's producer, with capped brokers", "Java 生产者的写入速率（broker 的 CPU 受限）"},
	{"java-capped", cpuRow, "the brokers' CPU time for those writes", "broker 处理这些写入的 CPU 时间"},
	{"kcat-capped", rateRow, "write rate of librdkafka, with capped brokers", "librdkafka 的写入速率（broker 的 CPU 受限）"},
	{"kcat-capped", cpuRow, "the brokers' CPU time for those writes", "broker 处理这些写入的 CPU 时间"},
	{"ack-uncapped", rateRow, "write rate of producers that await each record", "逐条等待确认的生产者的写入速率"},
	{"reads", firstRateRow, "read rate of librdkafka", "librdkafka 的读取速率"},
}

// readme is the front page in one language.
type readme struct {
	file    string
	measure string // heads the first column
	paired  string // heads the first column of the paired loads
	ratio   string
	cold    string // follows the label of a load in which Apache Kafka was not warm
	opening string // the sentence with the start time and idle memory of Weir, and then of Apache Kafka
	label   func(headline) string
	pauses  pauseWords
}

var readmes = []readme{
	{
		file:    "README.md",
		measure: "measure",
		paired:  "with both clusters under load at once",
		ratio:   ratioHeading,
		cold:    stillCompiling,
		opening: "A node starts in %s s and idles in %s MB, where Kafka [needs %s s and %s MB]",
		label:   func(h headline) string { return h.english },
		pauses:  englishPauses,
	},
	{
		file:    "README.zh-CN.md",
		measure: "指标",
		paired:  "两个集群同时承受负载",
		ratio:   "比值（95% 置信区间）",
		cold:    "（Kafka 尚未完全预热，对 Weir 有利）",
		opening: "节点启动只需 %s 秒，空闲时占用 %s MB 内存，而 Kafka [需要 %s 秒和 %s MB]",
		label:   func(h headline) string { return h.chinese },
		pauses:  chinesePauses,
	},
}

// fillOpening replaces the figures in the opening sentence, if the start of both systems was measured.
func (m readme) fillOpening(text string, start *result) (string, error) {
	sentence := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(m.opening), "%s", `[\d.,]+`))
	if !sentence.MatchString(text) {
		return "", fmt.Errorf("%s must have the sentence %q", m.file, m.opening)
	}
	var values []any
	for _, s := range []side{weirSide, kafkaSide} {
		for _, name := range []string{startRow, idleRow} {
			r := start.row(name)
			if r == nil || len(r.Samples[s]) == 0 {
				return text, nil
			}
			values = append(values, readable(median(r.Samples[s])))
		}
	}
	return sentence.ReplaceAllLiteralString(text, fmt.Sprintf(m.opening, values...)), nil
}

// render returns the page with the headlines.
func (m readme) render(root string, f, paired resultFile, pauses pauseResults) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, m.file))
	if err != nil {
		return "", err
	}
	before, rest, _ := strings.Cut(string(text), readmeBegin)
	_, after, found := strings.Cut(rest, readmeEnd)
	if !found {
		return "", fmt.Errorf("%s must have %q and then %q", m.file, readmeBegin, readmeEnd)
	}
	before, err = m.fillOpening(before, f.Results.find("start"))
	if err != nil {
		return "", err
	}
	lines := [][]string{{m.measure, f.Results.weirTitle(), f.Results.kafkaTitle()}}
	for _, h := range headlines {
		r := f.Results.find(h.workload).row(h.row)
		if r == nil || len(r.Samples[kafkaSide]) == 0 {
			continue
		}
		lines = append(lines, []string{m.label(h), r.medianCell(weirSide), r.medianCell(kafkaSide)})
	}
	tables := markdown(lines, 1) + m.renderPaired(paired.Results) + m.pauses.render(pauses)
	return before + readmeBegin + tables + readmeEnd + after, nil
}

// renderPaired returns a table of the paired loads that have run beside Apache Kafka, or nothing if there is none.
func (m readme) renderPaired(all results) string {
	lines := [][]string{{m.paired, all.weirTitle(), all.kafkaTitle(), m.ratio}}
	for _, h := range pairedHeadlines {
		res := all.find(h.workload)
		if !res.isBesideKafka() {
			continue
		}
		label := m.label(h)
		if res.cold(kafkaSide) {
			label += m.cold
		}
		r := res.row(h.row)
		ratio := r.pairedRatio(kafkaSide).String()
		lines = append(lines, []string{label, r.meanCell(weirSide), r.meanCell(kafkaSide), ratio})
	}
	return markdown(lines, 1)
}
