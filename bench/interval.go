package bench

import (
	"fmt"
	"math"
)

// interval is the geometric mean of paired ratios, with its 95 % confidence interval.
type interval struct {
	mean, low, high float64
}

// estimateRatio pairs the values by round. A ratio and its inverse must weigh the same, so it works with logarithms.
func estimateRatio(ours, theirs []float64) interval {
	ratios := make([]float64, len(ours))
	for i := range ours {
		ratios[i] = ours[i] / theirs[i]
	}
	mean := geometricMean(ratios)
	if len(ratios) < 2 {
		return interval{mean: mean, low: 0, high: math.Inf(1)}
	}
	var squares float64
	for _, ratio := range ratios {
		deviation := math.Log(ratio / mean)
		squares += deviation * deviation
	}
	freedom := len(ratios) - 1
	standardError := math.Sqrt(squares / float64(freedom) / float64(len(ratios)))
	factor := math.Exp(studentQuantile(freedom) * standardError)
	return interval{mean: mean, low: mean / factor, high: mean * factor}
}

func geometricMean(values []float64) float64 {
	var logs float64
	for _, v := range values {
		logs += math.Log(v)
	}
	return math.Exp(logs / float64(len(values)))
}

// studentQuantile returns the 97.5 % quantile of Student's t distribution with these degrees of freedom.
func studentQuantile(freedom int) float64 {
	exact := []float64{12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262}
	if freedom <= len(exact) {
		return exact[freedom-1]
	}
	// The start of the Cornish-Fisher expansion, which is within 0.003 from here on.
	n := float64(freedom)
	return 1.960 + 2.372/n + 2.823/(n*n)
}

func (i interval) String() string {
	if math.IsInf(i.high, 1) {
		return readable(i.mean) + " (one round)"
	}
	return fmt.Sprintf("%s (%s–%s)", readable(i.mean), readable(i.low), readable(i.high))
}

// judge decides a goal only if the whole interval is on one side of the bound.
func (i interval) judge(f figure, bound float64) string {
	low, high := f.reaches(i.low, bound), f.reaches(i.high, bound)
	switch {
	case low && high:
		return goalMet
	case low || high:
		return goalNoisy
	}
	return goalMissed
}
