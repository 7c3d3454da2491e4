package sim

import (
	"errors"
	"fmt"
	"math"
)

// allowance is a kind of help or excuse that the product gets: an act of the operator, or an early end of the checks.
// Each is declared in the file that counts it. The rates are the most that an average seed may need.
type allowance struct {
	name          string
	perSeed       float64 // over all seeds with one cluster, whatever their kind of run
	perMirrorSeed float64
}

func (a allowance) String() string { return a.name }

// limit returns how often random seeds may use the allowance. It leaves room for chance, unless the rate is zero.
func (a allowance) limit(seeds int, mirrored bool) int {
	rate := a.perSeed
	if mirrored {
		rate = a.perMirrorSeed
	}
	if rate == 0 {
		return 0
	}
	mean := rate * float64(seeds)
	return int(mean + 5*math.Sqrt(mean) + 3)
}

// checkAllowances returns an error for each allowance that a number of consecutive seeds has used too often.
func (c *Counters) checkAllowances(seeds int, mirrored bool) error {
	var errs []error
	for _, t := range []tally[allowance]{c.Acts, c.EarlyEnds} {
		for _, a := range t.kinds() {
			if limit := a.limit(seeds, mirrored); t[a] > limit {
				errs = append(errs, fmt.Errorf("%q was counted %d times in %d seeds; the limit is %d", a, t[a], seeds, limit))
			}
		}
	}
	return errors.Join(errs...)
}
