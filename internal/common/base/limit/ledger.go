package limit

import "time"

// settleInterval is how long a loan may differ from the state that it paid for.
const settleInterval = time.Second

// Ledger is the part of a pool that one coordinator partition holds, in entries such as groups. One goroutine uses it.
type Ledger struct {
	pool     *Pool
	size     func(key string) int64
	open     bool
	counted  int64
	debts    map[string]*debt
	settleAt time.Time
}

// debt is the loans that an entry has grown by.
type debt struct {
	base  int64   // its size before the first
	loans []*Loan // oldest first
	sum   int64
}

// NewLedger returns a ledger that counts nothing until Open. size returns an entry's present size, and 0 if it does not exist.
func NewLedger(p *Pool, size func(key string) int64) *Ledger {
	return &Ledger{pool: p, size: size, debts: map[string]*debt{}}
}

// Open starts counting. Close must follow.
func (l *Ledger) Open() { l.open = true }

// Count sets the size of all entries.
func (l *Ledger) Count(total int64) {
	if l.open {
		l.pool.Add(total - l.counted)
		l.counted = total
	}
}

// Close gives everything back to the pool.
func (l *Ledger) Close() {
	l.Count(0)
	l.open = false
	for key, d := range l.debts {
		l.settle(key, d, 0)
	}
}

// Admit decides whether c may create the entry key with size n, or grow it by n. The error is a *FullError.
func (l *Ledger) Admit(c Client, key string, n int64, now time.Time) error {
	if n <= 0 || l.pool == nil {
		return nil
	}
	size := l.size(key)
	if d := l.debts[key]; d != nil {
		l.settle(key, d, size)
	}
	loan, err := l.pool.admit(c, n, size > 0)
	if loan == nil {
		return err
	}
	if len(l.debts) == 0 {
		l.settleAt = now.Add(settleInterval)
	}
	if l.debts[key] == nil {
		l.debts[key] = &debt{base: size}
	}
	d := l.debts[key]
	d.loans, d.sum = append(d.loans, loan), d.sum+n
	return nil
}

// Next returns when Settle is due, or zero for never.
func (l *Ledger) Next() time.Time {
	if len(l.debts) == 0 {
		return time.Time{}
	}
	return l.settleAt
}

// Settle makes the loans equal to what their entries have really grown by.
func (l *Ledger) Settle(now time.Time) {
	for key, d := range l.debts {
		l.settle(key, d, l.size(key))
	}
	l.settleAt = now.Add(settleInterval)
}

// settle charges growth to the newest loan, and returns the newest first.
func (l *Ledger) settle(key string, d *debt, size int64) {
	for owed := max(size-d.base, 0); d.sum != owed; {
		last := len(d.loans) - 1
		loan := d.loans[last]
		amount := max(loan.amount+owed-d.sum, 0)
		d.sum += amount - loan.amount
		if loan.resize(amount); amount == 0 {
			d.loans[last], d.loans = nil, d.loans[:last]
		}
	}
	if d.sum == 0 {
		delete(l.debts, key)
	}
}
