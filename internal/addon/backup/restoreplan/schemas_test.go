package restoreplan

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/addon/backup"
	"weir/internal/addon/registry"
)

// buildSchema returns a version that may refer to version 1 of another subject.
func buildSchema(subject string, version, id int, text, referenced string) registry.Record {
	references := ""
	if referenced != "" {
		references = fmt.Sprintf(`{"name":"r","subject":%q,"version":1}`, referenced)
	}
	return registry.Record{
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, version),
		Value: fmt.Appendf(nil, `{"id":%d,"schema":%q,"references":[%s]}`, id, text, references),
	}
}

func TestMissingSchemasReturnAndReplaceNone(t *testing.T) {
	old := ApplyRecords(new(registry.State),
		buildSchema("base", 1, 1, "a", ""), buildSchema("t-value", 1, 2, "b", "base"),
		buildSchema("t-eu-value", 1, 3, "c", ""))
	plan := planCopy(nil, nil, nil)
	for want, current := range map[string][]registry.Record{
		"base/1=1 t-value/1=2":                     nil,
		"base/1=1 t-value/1=9 t-value/2=2 deleted": {buildSchema("t-value", 1, 9, "new", "")},
		"base/1=9":  {buildSchema("base", 1, 9, "new", "")},
		"other/1=1": {buildSchema("other", 1, 1, "new", "")},
		"other/1=2": {buildSchema("other", 1, 2, "new", "")},
	} {
		state := ApplyRecords(new(registry.State), current...)
		state = ApplyRecords(state, plan.RecoverSchemas(old, state, false)...)
		var got []string
		for v := range state.WithPrefix(registry.Subject{}) {
			got = append(got, fmt.Sprintf("%s/%d=%d", v.Subject, v.Number, v.ID))
			if v.Deleted {
				got = append(got, "deleted")
			}
		}
		if strings.Join(got, " ") != want || len(plan.RecoverSchemas(old, state, false)) > 0 {
			t.Errorf("got %q, want %q and nothing more from a second run", got, want)
		}
	}
}

func TestSchemasReturnLiveExceptForACopyBesideTheOriginal(t *testing.T) {
	interrupted := ApplyRecords(new(registry.State), buildSchema("t-value", 1, 1, "a", ""))
	old := ApplyRecords(interrupted, buildSchema("t-value", 2, 2, "b", ""))
	for isBeside, live := range map[bool]int{false: 2, true: 1} {
		plan := planCopy(nil, nil, nil)
		plan.Topics[0].IsBeside = isBeside
		got := ApplyRecords(interrupted, plan.RecoverSchemas(old, interrupted, false)...).Stats()
		if got.Schemas != 2 || got.Versions != live {
			t.Errorf("beside the original: %t, got %+v", isBeside, got)
		}
	}
}

func TestOnlyTheSubjectsOfPlannedTopicsReturn(t *testing.T) {
	plan := planCopy(nil, nil, nil)
	plan.Point.Topics = append(plan.Point.Topics, backup.Topic{Name: "t-eu"})
	for subject, want := range map[string]bool{
		"t": true, "t-key": true, "t-shop.Order": true, "t-order-created": true,
		"t-eu": false, "t-eu-shop.Order": false, "t-us-value": false, "copy-value": false,
	} {
		old := ApplyRecords(new(registry.State), buildSchema(subject, 1, 1, "a", ""))
		if got := len(plan.RecoverSchemas(old, new(registry.State), false)) > 0; got != want {
			t.Errorf("%s returns: %t, want %t", subject, got, want)
		}
	}
}
