package backupcli

import (
	"strings"
	"testing"

	"weir/internal/addon/backup"
)

func TestEmptiedPointMustBeChosen(t *testing.T) {
	p := &backup.Point{Summary: backup.Summary{Number: 9}}
	if err := CheckEmptied(p, Choice{}); err != nil {
		t.Errorf("an ordinary point is refused: %v", err)
	}
	p.EmptiedAfter = 4
	if err := CheckEmptied(p, Choice{Number: 9}); err != nil {
		t.Errorf("a chosen point is refused: %v", err)
	}
	err := CheckEmptied(p, Choice{})
	if err == nil || !strings.Contains(err.Error(), "--point 4 to restore them, or --point 9") {
		t.Errorf("got %v, want a refusal that names both points", err)
	}
}
