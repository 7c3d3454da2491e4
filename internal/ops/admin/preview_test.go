package admin

import "testing"

func TestConsentCoversOnlyTheRisksThatWereShown(t *testing.T) {
	shown := Preview{Risks: []Risk{{RiskDeletesRecords, "5 records"}, {RiskSkipsRecords, "a group"}}}
	now := Preview{Risks: []Risk{{RiskDeletesRecords, "6 records"}}}
	if err := now.CheckAccepted(shown); err != nil {
		t.Error(err)
	}
	now.Warnf(RiskStopsWrites, "No replica to spare.")
	if now.CheckAccepted(shown) == nil {
		t.Error("a new risk was accepted")
	}
}
