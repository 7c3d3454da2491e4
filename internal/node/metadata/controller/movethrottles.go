package controller

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/moving"
)

// releaseThrottles removes what weir move has set for moves that have ended, because the command may be gone by then.
func (c *Core) releaseThrottles(nowMs int64, d *image.Delta, res *Result) {
	b, img, now := &c.soft.balancer, d.Image(), time.UnixMilli(nowMs)
	disks := b.disks
	b.disks = map[int32][]balance.Disk{} // each response counts once
	l, err := moving.Read(img.Configs(image.ResourceBroker, ""))
	b.firstSeen = dateStarts(l, b.firstSeen, now)
	if err != nil || l.Empty() { // the balancer warns of a malformed run record
		return
	}
	v := moving.View{
		Now: now, FirstSeen: b.firstSeen, Disks: disks,
		Topics:     func(topic string) map[string]string { return img.Configs(image.ResourceTopic, topic) },
		Partitions: map[balance.ID]balance.Partition{}, Brokers: map[string]map[string]string{},
	}
	addPartition := func(id balance.ID) {
		if _, p, state := findPartition(img, id); p != nil {
			v.Partitions[id] = state
		}
	}
	for _, m := range l.Copies {
		addPartition(m.ID)
	}
	for _, m := range l.Disks {
		addPartition(m.ID)
	}
	for _, id := range l.Brokers() {
		name := strconv.Itoa(int(id))
		v.Brokers[name] = img.Configs(image.ResourceBroker, name)
	}
	for _, e := range l.Release(v) {
		res.Records = replay(d, res.Records, []records.Versioned{recordOf(e)})
	}
	res.Measurements = append(res.Measurements, measureDisks(img, l.Disks)...)
}

// dateStarts returns when this controller first saw each record. The time in a record is by the command's clock, which
// may be wrong by more than the time that a move has to begin.
func dateStarts(l moving.Ledger, earlier map[moving.Start]time.Time, now time.Time) map[moving.Start]time.Time {
	firstSeen := map[moving.Start]time.Time{}
	for _, m := range l.Copies {
		firstSeen[m.Start] = cmp.Or(earlier[m.Start], now)
	}
	for _, m := range l.Disks {
		firstSeen[m.Start] = cmp.Or(earlier[m.Start], now)
	}
	return firstSeen
}

func recordOf(e moving.Edit) records.Versioned {
	resource, value := image.Resource{Type: image.ResourceBroker, Name: e.Broker}, &e.Value
	if e.Topic != "" {
		resource = image.Resource{Type: image.ResourceTopic, Name: e.Topic}
	}
	if e.Value == "" {
		value = nil
	}
	return image.ConfigRecord(resource, e.Key, value)
}

// measureDisks asks the brokers about their moves between disks, which the metadata does not show.
func measureDisks(img *image.Image, moves []moving.DiskCopy) (all []Measurement) {
	byBroker := map[int32][]*replicaCopy{}
	for _, m := range moves {
		if active(img, m.Broker) {
			byBroker[m.Broker] = append(byBroker[m.Broker], &replicaCopy{id: m.ID})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byBroker)) {
		broker, _ := img.Broker(id)
		all = append(all, Measurement{Broker: broker, Request: sizeRequest(byBroker[id]), isOfDisks: true})
	}
	return all
}
