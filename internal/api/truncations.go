package api

import (
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/config"
	"weir/internal/storage/salvage"
)

// truncationReporter is what the Configs of a node with replicas can do besides.
type truncationReporter interface {
	Truncations() (salvage.Report, error)
}

// withTruncations adds salvage.ReportKey to a broker's entries if the request names it.
func (h *DescribeConfigs) withTruncations(entries []config.Entry, names []string) ([]config.Entry, error) {
	reporter, ok := h.Configs.(truncationReporter)
	if !ok || !slices.Contains(names, salvage.ReportKey) {
		return entries, nil
	}
	report, err := reporter.Truncations()
	if err != nil {
		return nil, err
	}
	raw, err := json.Marshal(report)
	if err != nil {
		return nil, err
	}
	value := string(raw)
	return append(entries, config.Entry{
		Name:     salvage.ReportKey,
		Value:    &value,
		Source:   int8(kmsg.ConfigSourceDefaultConfig),
		Type:     int8(kmsg.ConfigTypeString),
		ReadOnly: true,
		Doc:      "Records that this broker truncated as a follower, and where their copies are.",
	}), nil
}
