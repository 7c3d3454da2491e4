package short

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Setting is a key with its value and source.
type Setting = setting.Entry

// Resets returns the edits that reset keys.
func Resets(keys []string) []setting.Edit {
	var edits []setting.Edit
	for _, key := range Unique(keys) {
		edits = append(edits, setting.Edit{Key: key})
	}
	return edits
}

// FindSetting returns the setting with a key, or an error with a suggestion.
func FindSetting(all []Setting, key string) (Setting, error) {
	keys := make([]string, len(all))
	for i, s := range all {
		if keys[i] = s.Name; s.Name == key {
			return s, nil
		}
	}
	return Setting{}, NotFound("setting", cli.HideSecret(key), keys, "the config command lists every key with --all")
}

// SettingsTable lists the given keys, or with none all that are not defaults, or with all every key.
func SettingsTable(settings []Setting, keys []string, all bool) (cli.Table, error) {
	t := cli.Table{Columns: []string{"key", "value", "meaning", "source"}}
	for _, key := range keys {
		if _, err := FindSetting(settings, key); err != nil {
			return t, err
		}
	}
	for _, s := range settings {
		if slices.Contains(keys, s.Name) || len(keys) == 0 && (all || s.Source != kmsg.ConfigSourceDefaultConfig) {
			var meaning any
			if text := amount.Meaning(s.Name, *cmp.Or(s.Value, new(""))); text != "" {
				meaning = text
			}
			t.Add(s.Name, valueCell(s, s.Value), meaning, sourceName(s.Source))
		}
	}
	return t, nil
}

func valueCell(s Setting, value *string) any {
	switch {
	case s.IsSensitive || cli.HasSecret(s.Name+"="):
		return "(hidden)"
	case value == nil:
		return nil
	}
	return *value
}

func sourceName(source kmsg.ConfigSource) string {
	return cmp.Or(map[kmsg.ConfigSource]string{
		kmsg.ConfigSourceDynamicTopicConfig:         "topic",
		kmsg.ConfigSourceDynamicBrokerConfig:        "broker",
		kmsg.ConfigSourceDynamicDefaultBrokerConfig: "cluster",
		kmsg.ConfigSourceStaticBrokerConfig:         "file",
		kmsg.ConfigSourceDefaultConfig:              "default",
		setting.SourceBuiltIn:                       "default",
	}[source], "unknown")
}

// Configure makes all edits or none, and asks first if one of them is risky. See setting.Plan for the arguments.
func (s *Session) Configure(
	ctx context.Context, of, source client.Resource, current []Setting, edits []setting.Edit,
) error {
	t := cli.Table{Columns: []string{"key", "old", "new"}}
	for _, edit := range edits {
		old, err := FindSetting(current, edit.Key)
		if err != nil {
			return err
		}
		oldCell := valueCell(old, old.Value)
		if old.Source == setting.SourceBuiltIn && !s.IsData() {
			oldCell = fmt.Sprint(oldCell, " (default)")
		}
		isOwn := old.Source == kmsg.ConfigSourceDynamicBrokerConfig || old.Source == kmsg.ConfigSourceStaticBrokerConfig
		if of != source && isOwn { // other brokers may have another value
			oldCell = valueCell(old, nil)
		}
		t.Add(edit.Key, oldCell, valueCell(old, edit.Value))
	}
	plan, err := setting.Plan(ctx, s.Client, of, source, current, edits)
	if err != nil {
		return err
	}
	if err := s.Print(t); err != nil {
		return err
	}
	if len(plan.Risks) > 0 || s.DryRun {
		// A preview needs no right to make the change.
		if err := plan.Check(ctx, s.Client); err != nil && !client.IsUnauthorized(err) {
			return err
		}
	}
	s.ShowPreview(plan.Preview)
	if err := s.ConfirmIfWarned(ctx, "change the settings of %s", plan.Subject()); err != nil {
		return err
	}
	if len(plan.Risks) > 0 && !s.Yes { // the question may have been open for a long time
		if err := plan.Recheck(ctx, s.Client); err != nil {
			return err
		}
	}
	if err := plan.Run(ctx, s.Client); err != nil {
		return err
	}
	s.Reportf("Changed %s of %s.", cli.Count(len(edits), "setting"), plan.Subject())
	return nil
}
