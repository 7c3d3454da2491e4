package doctor

import (
	"slices"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/cli"
)

// refineLostSettings adds the command that restores the settings.
func refineLostSettings(c *Cluster, n Notice, f *Finding) bool {
	r := policy.Reprieve{Owner: n.Details["owner"]}
	for setting := range strings.FieldsSeq(n.Details["former"]) {
		key, _, _ := strings.Cut(setting, "=")
		if c.TopicSettings[n.Subject][key].OfTopic {
			return false // a broker that no longer holds the topic does not withdraw its notice
		}
		r.Settings = append(r.Settings, cli.Quote(escape.Text(setting)))
	}
	mayHoldRecords := func(p Partition) bool {
		log, known := c.Logs[p.Name()]
		return !known || log.Bytes > 0
	}
	if slices.ContainsFunc(c.Topic(n.Subject).Partitions, mayHoldRecords) {
		f.Severity = Risk
	}
	f.Cures = []Cure{
		{What: "restore the former settings", Command: r.Command(n.Subject) + " " + c.ConnectFlags},
		{
			What: "or set the value that you want, which acts at once",
			Cost: "the records beyond that value are deleted", LosesData: true,
		},
	}
	return true
}
