package replication

// Replicas that are behind use fetchers of their own. Their responses are large and often come from the leader's disk,
// and writes that wait for the other replicas must not queue behind them.
//
// A replica is behind from when it leaves the ISR, or starts outside it, until it reaches the leader's high watermark.
// From its next fetch on the leader waits for it, well before the image shows it in the ISR. A member of the ISR is
// never behind.

// maxShortResponses is the number of responses in a row that leave a replica below the high watermark before it is
// behind again. With a single one, bursts of writes would move it back and forth while it joins the ISR.
const maxShortResponses = 16

// noteProgress decides after an append whether a replica is still on the right kind of fetcher.
func (f *fetcher) noteProgress(p *copied) {
	if p.inSync {
		p.shortResponses = 0
	} else {
		p.shortResponses++
	}
	switch {
	case f.key.behind && p.inSync:
		f.all.setBehind(f, p, false)
	case !f.key.behind && p.shortResponses >= maxShortResponses:
		f.all.setBehind(f, p, true)
	}
}

func (f *fetchers) setBehind(from *fetcher, p *copied, behind bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := replicaKey(p.replica)
	x := f.following[k]
	if x == nil || x.fetcher != from || x.replica != p.replica || x.epoch != p.epoch || x.inISR {
		return
	}
	x.behind = behind
	f.placeLocked(k, x)
}
