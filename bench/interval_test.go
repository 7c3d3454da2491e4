package bench

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestRatioAndInterval(t *testing.T) {
	for name, c := range map[string]struct {
		ours, theirs []float64
		want         string
	}{
		"what slows both sides cancels": {[]float64{20, 200, 2}, []float64{10, 100, 1}, "2.00 (2.00–2.00)"},
		// The logarithms have a mean and a standard deviation of ln 2, so the factor is 2^(4.303/√3).
		"spread":    {[]float64{1, 2, 4}, []float64{1, 1, 1}, "2.00 (0.36–11.2)"},
		"inverse":   {[]float64{1, 1, 1}, []float64{1, 2, 4}, "0.50 (0.089–2.80)"},
		"one round": {[]float64{3}, []float64{2}, "1.50 (one round)"},
	} {
		if got := estimateRatio(c.ours, c.theirs).String(); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestStudentQuantile(t *testing.T) {
	for freedom, want := range map[int]float64{1: 12.706, 9: 2.262, 10: 2.228, 20: 2.086, 120: 1.980} {
		if got := studentQuantile(freedom); math.Abs(got-want) > 0.003 {
			t.Errorf("%d degrees of freedom: got %.4f, want %.3f", freedom, got, want)
		}
	}
}

func TestIntervalHoldsTheTrueRatioIn95Percent(t *testing.T) {
	const runs, truth = 10_000, 1.8
	random := rand.New(rand.NewPCG(1, 1))
	noise := func(spread float64) float64 { return math.Exp(spread * random.NormFloat64()) }
	for _, rounds := range []int{2, 3, 8, 15} {
		hits := 0
		for range runs {
			var ours, theirs []float64
			for range rounds {
				machine := noise(0.5)
				ours = append(ours, truth*machine*noise(0.1))
				theirs = append(theirs, machine*noise(0.1))
			}
			if got := estimateRatio(ours, theirs); got.low <= truth && truth <= got.high {
				hits++
			}
		}
		if share := float64(hits) / runs; math.Abs(share-0.95) > 0.01 {
			t.Errorf("%d rounds: %.3f of the intervals hold the true ratio", rounds, share)
		}
	}
}

func TestIntervalDecidesAGoal(t *testing.T) {
	rate, cost := figure{More: true}, figure{}
	ratio := interval{mean: 2, low: 1.5, high: 2.7}
	for _, c := range []struct {
		ratio  interval
		figure figure
		bound  float64
		want   string
	}{
		{ratio, rate, 1.5, goalMet},
		{ratio, rate, 2.5, goalNoisy},
		{ratio, rate, 3, goalMissed},
		{ratio, cost, 3, goalMet},
		{ratio, cost, 1.8, goalNoisy},
		{ratio, cost, 1, goalMissed},
		{estimateRatio([]float64{9}, []float64{1}), rate, 2, goalNoisy},
	} {
		if got := c.ratio.judge(c.figure, c.bound); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
