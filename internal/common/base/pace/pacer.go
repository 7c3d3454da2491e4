// Package pace keeps the long checks of one topic's records from holding up other work. A check takes one of its
// topic's Turns before it takes any memory, and counts its work with a Pacer.
package pace

const (
	// BytesPerStep weighs the decompression or copying of records against other steps.
	BytesPerStep = 32
	// CostlySteps is the work beyond which a check is costly: some tens of milliseconds.
	CostlySteps = 1 << 20
	// stepsPerPause is some tens of microseconds of work.
	stepsPerPause = 1024
)

// Pacer lets long checks give way to other work. It serves one goroutine, and a nil Pacer never pauses.
type Pacer struct {
	Pause func()

	steps, pausedAt int
}

// Spend counts steps, each about as costly as reading one value, and calls Pause after every thousand or so.
func (p *Pacer) Spend(steps int) {
	if p == nil {
		return
	}
	p.steps += steps
	if p.steps-p.pausedAt >= stepsPerPause {
		p.pausedAt = p.steps
		p.Pause()
	}
}

// Spent returns the steps so far.
func (p *Pacer) Spent() int {
	if p == nil {
		return 0
	}
	return p.steps
}
