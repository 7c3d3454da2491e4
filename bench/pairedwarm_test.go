package bench

import "testing"

func TestWarmRule(t *testing.T) {
	calm := []float64{40, 20, 4, 4}
	for name, c := range map[string]struct {
		rates, compilerPercents []float64
		want                    bool
	}{
		"no round":                  {nil, nil, false},
		"too few rounds":            {[]float64{100, 100, 100}, []float64{1, 1, 1}, false},
		"level":                     {[]float64{50, 100, 101, 100}, calm, true},
		"still rising":              {[]float64{50, 100, 104, 108}, calm, false},
		"a late jump":               {[]float64{90, 90, 90, 220}, calm, false},
		"recovery from a slow time": {[]float64{100, 60, 80, 100}, calm, true},
		"still compiling":           {[]float64{100, 100, 100, 100}, []float64{40, 20, 5, 5}, false},
		"one quiet round":           {[]float64{100, 100, 100, 100}, []float64{40, 20, 12, 1}, false},
	} {
		history := result{Rows: []*row{
			{figure{Name: rateRow, More: true}, map[side][]float64{kafkaSide: c.rates}},
			{figure{Name: cpuRow}, map[side][]float64{kafkaSide: {1, 2, 3, 4}}}, // only rates count
		}}
		for _, percent := range c.compilerPercents {
			history.KafkaCPU = append(history.KafkaCPU, usage{Seconds: 100, Compiling: percent})
		}
		if got := history.isWarm(); got != c.want {
			t.Errorf("%s: warm is %v", name, got)
		}
	}
}
