package short

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/cli/amount"
)

// Setting is a key with its value and source.
type Setting = kmsg.DescribeConfigsResponseResourceConfig

// Edit sets a key, or with a nil value resets it.
type Edit struct {
	Key   string
	Value *string
	// Default is what a reset stores instead of removing the key, unless it is empty.
	Default string
}

// ParseEdits reads KEY=VALUE arguments, and converts values with units.
func ParseEdits(args []string) ([]Edit, error) {
	var edits []Edit
	for i, arg := range args {
		key, text, ok := strings.Cut(arg, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			// The word is not repeated: the shell may have split it off a password.
			return nil, cli.Misusef("setting %d of %d is not of the form KEY=VALUE, such as retention.ms=7d", i+1, len(args))
		}
		if slices.ContainsFunc(edits, func(e Edit) bool { return e.Key == key }) {
			return nil, cli.Misusef("%s is set twice", key)
		}
		value, err := amount.Setting(key, text)
		if err != nil {
			return nil, cli.Misuse(err.Error())
		}
		edits = append(edits, Edit{Key: key, Value: &value})
	}
	return edits, nil
}

// Resets returns the edits that reset keys.
func Resets(keys []string) []Edit {
	var edits []Edit
	for _, key := range Unique(keys) {
		edits = append(edits, Edit{Key: key})
	}
	return edits
}

// Settings returns the settings of a topic or a broker, sorted by key.
func Settings(ctx context.Context, c *client.Client, of client.Resource) ([]Setting, error) {
	return readSettings(ctx, c, of, false)
}

func readSettings(ctx context.Context, c *client.Client, of client.Resource, withSynonyms bool) ([]Setting, error) {
	described, err := c.Configs(ctx, withSynonyms, of)
	if err != nil {
		return nil, err
	}
	return slices.SortedFunc(slices.Values(described[0].Configs), func(a, b Setting) int { return cmp.Compare(a.Name, b.Name) }), nil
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
		sourceBuiltIn:                               "default",
	}[source], "unknown")
}

// isInherited reports whether a value is known to come from a level below the resource, so that a reset there changes nothing.
func isInherited(s Setting, of client.Resource) bool {
	switch s.Source {
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return of.Type == kmsg.ConfigResourceTypeTopic
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig, sourceBuiltIn:
		return of.Name != ""
	default:
		return s.Source == kmsg.ConfigSourceStaticBrokerConfig || s.Source == kmsg.ConfigSourceDefaultConfig
	}
}

// Configure makes all edits or none. It asks first if one of them is risky, or its caller has warned.
func (s *Session) Configure(ctx context.Context, of client.Resource, subject string, current []Setting, edits []Edit) error {
	t := cli.Table{Columns: []string{"key", "old", "new"}}
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	var risks []admin.Risk
	for _, edit := range edits {
		old, err := FindSetting(current, edit.Key)
		if err != nil {
			return err
		}
		switch {
		case edit.Value != nil:
			changes = append(changes, client.Set(edit.Key, *edit.Value))
		case edit.Default != "":
			changes = append(changes, client.Set(edit.Key, edit.Default))
		default:
			changes = append(changes, client.Unset(edit.Key))
		}
		oldCell := valueCell(old, old.Value)
		if old.Source == sourceBuiltIn && !s.IsData() {
			oldCell = fmt.Sprint(oldCell, " (default)")
		}
		t.Add(edit.Key, oldCell, valueCell(old, edit.Value))
		if edit.Value == nil && edit.Default == "" && isInherited(old, of) {
			s.Hint("%s is not set for %s, so its value stays", edit.Key, subject)
			continue
		}
		for _, risk := range admin.JudgeSetting(edit.Key, *cmp.Or(old.Value, new("")), edit.Value) {
			if old.Value == nil && risk.Kind == admin.RiskDeletesRecords {
				risk.Text = "The old value is unknown and may differ between brokers, so this may apply: " + risk.Text
			}
			risks = append(risks, risk)
		}
	}
	if err := s.Print(t); err != nil {
		return err
	}
	if len(risks) > 0 || s.hasWarned || s.DryRun {
		// A preview needs no right to make the change.
		if err := s.Client.CheckAlter(ctx, of, changes...); err != nil && !client.IsUnauthorized(err) {
			return err
		}
		if err := s.ConfirmRisks(ctx, risks, "change the settings of %s", subject); err != nil {
			return err
		}
	}
	if err := s.Client.Alter(ctx, of, changes...); err != nil {
		return err
	}
	s.Reportf("Changed %s of %s.", Count(len(edits), "setting"), subject)
	return nil
}
