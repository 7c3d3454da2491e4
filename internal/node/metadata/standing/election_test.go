package standing

import "testing"

// The controller's elections and the brokers' predictions share this rule, so comparing them cannot show a fault in it.
func TestELRCountsOnlyOnceTheISRIsEmpty(t *testing.T) {
	for name, c := range map[string]struct {
		isr, elr []int32
		want     bool
	}{
		"in the ISR":                       {isr: []int32{2, 1}, want: true},
		"in the ELR, beside an ISR":        {isr: []int32{2}, elr: []int32{1}},
		"in the ELR, with an empty ISR":    {elr: []int32{2, 1}, want: true},
		"in neither list":                  {isr: []int32{2}, elr: []int32{3}},
		"in neither list, and with no ISR": {elr: []int32{2}},
	} {
		if got := IsEligible(c.isr, c.elr, 1); got != c.want {
			t.Errorf("broker 1 is %s: got %v, want %v", name, got, c.want)
		}
	}
}
