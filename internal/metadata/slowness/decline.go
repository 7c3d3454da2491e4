package slowness

import (
	"math"
	"math/bits"
	"time"
)

const (
	timesUsual = 4 // how much longer than usual a follower takes that has declined

	fewestUsualWindows = 4   // fewer waits may all be outliers
	usualWindows       = 300 // the usual wait follows a change within about this many
)

// decline tells a follower that has become slow from one that has always been, such as one with an older kind of disk.
type decline struct {
	// logUsual is the mean logarithm of its waits, on which a single long one has little effect.
	logUsual float64
	learned  int // windows in that mean

	worse       uint8 // a bit for each of the last comparisons
	sinceWorse  int   // windows
	hasDeclined bool
}

// step takes a window with a comparison.
func (d *decline) step(wait time.Duration, isSlow bool) {
	logWait := math.Log(float64(max(wait, time.Microsecond)))
	isWorse := isSlow && d.learned >= fewestUsualWindows && logWait >= d.logUsual+math.Log(timesUsual)
	d.worse = d.worse << 1 & memoryMask
	if isWorse {
		d.worse |= 1
		d.sinceWorse = 0
	} else {
		d.sinceWorse++
	}
	if !isWorse && !d.hasDeclined { // the better moments of a fault would make it seem usual
		d.learned = min(d.learned+1, usualWindows)
		d.logUsual += (logWait - d.logUsual) / float64(d.learned)
	}
	count := bits.OnesCount8(d.worse)
	d.hasDeclined = count >= slowThreshold || d.hasDeclined && count > normalThreshold
}

// skip takes a window without a comparison.
func (d *decline) skip() { d.sinceWorse++ }

// isCurrent reports a decline only while its evidence is fresh. Older waits may stem from traffic that the follower
// has forgotten.
func (d *decline) isCurrent() bool { return d.hasDeclined && d.sinceWorse < memory }

// restart returns what holds for the follower's next process.
func (d *decline) restart() decline { return decline{logUsual: d.logUsual, learned: d.learned} }
