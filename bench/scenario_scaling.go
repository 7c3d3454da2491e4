package bench

import "os"

// scaling runs three loads at two sizes, each on a new node, and records how much more the tenfold size costs.
func scaling(b *Bench) {
	for _, s := range []struct {
		name string
		size int64
		run  func(b *Bench, size int64)
	}{
		{"Partitions", amount[int64](b, 300, 2), func(b *Bench, size int64) { b.batchToEach(b.topic(int(size), 1)) }},
		{"Connections", amount[int64](b, 200, 2), func(b *Bench, size int64) {
			ps := b.smallProducers(b.topic(partitions, 1), int(size))
			defer ps.close()
			ps.run(b.T, 10*size*ps[0].bytes(), 1, nil)
		}},
		{"Data", amount[int64](b, 0.1*gb, 200<<10), func(b *Bench, size int64) {
			tp := b.topic(partitions, 1)
			b.consumeAll(tp, b.ends(tp, b.fill(tp, defaultLoad, size).records))
		}},
	} {
		small, large := b.costOnNewNode(s.run, s.size), b.costOnNewNode(s.run, 10*s.size)
		b.put(figure{Name: s.name + ", CPU", Unit: "times", limit: 10}, large.seconds/small.seconds)
		b.put(figure{Name: s.name + ", added memory", Unit: "times", limit: 10}, large.peak/small.peak)
	}
}

// costOnNewNode returns a cost whose peak leaves out the memory of the idle node.
func (b *Bench) costOnNewNode(run func(*Bench, int64), size int64) cost {
	b.startNode(nil, nil)
	idleKiB, err := sumStatus(b.pids(), "VmRSS")
	b.check(err)
	c := b.meter(func() { run(b, size) })
	c.peak = max(c.peak-float64(idleKiB<<10), float64(os.Getpagesize()))
	b.System.Kill(b.T)
	return c
}
