package topic

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/tool/internal/short"
)

// readRetention applies edits to a topic's settings. The value after a reset is unknown.
func readRetention(settings []short.Setting, edits []short.Edit) (admin.Retention, bool) {
	return admin.ReadRetention(applyEdits(settings, edits))
}

func applyEdits(settings []short.Setting, edits []short.Edit) map[string]string {
	values := map[string]string{}
	for _, setting := range settings {
		if setting.Value != nil {
			values[setting.Name] = *setting.Value
		}
	}
	for _, edit := range edits {
		delete(values, edit.Key)
		if edit.Value != nil {
			values[edit.Key] = *edit.Value
		}
	}
	return values
}

// explainNewRetention warns of a new topic's limits that keep next to nothing, and otherwise explains its retention.
func explainNewRetention(s *short.Session, settings []short.Setting, edits []short.Edit) {
	texts := admin.ExplainTinyLimits(applyEdits(settings, edits))
	for _, text := range texts {
		s.Errorf("Warning: %s. A value may have a unit, as in 30d or 10GiB.", text)
	}
	if len(texts) == 0 {
		explainRetention(s, settings, edits)
	}
}

// explainRetention says when records will really be deleted, if the edits concern that.
func explainRetention(s *short.Session, settings []short.Setting, edits []short.Edit) {
	concernsRetention := func(edit short.Edit) bool { return slices.Contains(admin.RetentionKeys(), edit.Key) }
	retention, expires := readRetention(settings, edits)
	if !s.IsData() && expires && retention.IsLoose() && slices.ContainsFunc(edits, concernsRetention) {
		s.Errorf("%s", retention.Explain())
	}
}

func listCreatedSettings(configs []kmsg.CreateTopicsResponseTopicConfig) (settings []short.Setting) {
	for _, c := range configs {
		settings = append(settings, short.Setting{Name: c.Name, Value: c.Value})
	}
	return settings
}
