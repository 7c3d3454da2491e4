package bench

import (
	"errors"
	"slices"
	"time"
)

// pairedName selects all paired loads, and names their file in bench/results.
const pairedName = "paired"

// Names of the rows that only paired loads have.
const (
	coresRow      = "Busy cores"
	diskRow       = "Written to disk"
	firstRateRow  = "Rate of the first read"
	firstCPURow   = "CPU of the first read"
	secondRateRow = "Rate of the second read"
	secondCPURow  = "CPU of the second read"
)

// pairedLoad is a load that two clusters get at the same time.
type pairedLoad struct {
	name   string
	title  string
	about  string
	needs  string // a client program outside Go
	capped bool
	round  func(lineup, roundPlan)
	goals  map[string]float64 // by row, the bound of Weir's ratio to Apache Kafka
}

func pairedLoads() []pairedLoad {
	const settle = 1500 * time.Millisecond
	kcat := writeLoad{connect: connectKcat(unpaced), settle: settle}
	steady := writeLoad{connect: connectKcat(20e6), settle: settle}
	java := writeLoad{connect: connectJava, settle: 6 * time.Second} // the client's own JVM starts cold
	awaited := writeLoad{connect: connectAwaiting, settle: settle, small: true}
	cappedAwaited := awaited
	cappedAwaited.noDisk = true
	const aboutAwaited = "Sixteen franz-go producers write 300-byte records, and each waits for every acknowledgement."
	return []pairedLoad{{
		name: "kcat-capped", title: "librdkafka producer, capped", needs: "kcat", capped: true, round: kcat.round,
		goals: map[string]float64{rateRow: 2.5, cpuRow: 0.45},
		about: "`kcat` with its defaults writes at full speed.",
	}, {
		name: "java-capped", title: "Java producer, capped", needs: "java", capped: true, round: java.round,
		goals: map[string]float64{rateRow: 2.5, cpuRow: 0.45},
		about: "`kafka-producer-perf-test` with its defaults writes at full speed.",
	}, {
		name: "kcat-steady", title: "librdkafka producer at 20 MB/s", needs: "kcat", round: steady.round,
		goals: map[string]float64{cpuRow: 0.45, diskRow: 1.2},
		about: "`kcat` with its defaults writes 20 MB a second.",
	}, {
		name: "ack-capped", title: "Waiting for each record, capped", capped: true, round: cappedAwaited.round,
		goals: map[string]float64{cpuRow: 0.4},
		about: aboutAwaited,
	}, {
		name: "ack-uncapped", title: "Waiting for each record, without a cap", round: awaited.round,
		goals: map[string]float64{rateRow: 1.6, cpuRow: 0.4},
		about: aboutAwaited + " The clusters and their clients compete for the cores.",
	}, {
		name: "reads", title: "librdkafka consumer", needs: "kcat", round: readTwice,
		goals: map[string]float64{firstRateRow: 1, firstCPURow: 1.1},
		about: "`kcat` with its defaults reads 0.4 GB from the page cache, and then reads them again. The records " +
			"were written seconds earlier, in batches of 16 KiB. The client limits the rate more than the brokers do.",
	}}
}

func (o options) pairedRival() side {
	if o.baseline != "" {
		return baselineSide
	}
	return kafkaSide
}

// selectPaired returns the paired loads that the options select.
func (o options) selectPaired() ([]pairedLoad, error) {
	if o.alone && len(o.only) == 0 {
		return nil, nil
	}
	selected := slices.DeleteFunc(pairedLoads(), func(l pairedLoad) bool {
		return len(o.only) > 0 && !slices.Contains(o.only, pairedName) && !slices.Contains(o.only, l.name)
	})
	if o.alone && len(selected) > 0 {
		return nil, errors.New("a paired load needs Apache Kafka or a baseline beside Weir; leave out SYSTEM=weir")
	}
	return selected, nil
}
