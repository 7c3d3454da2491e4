package replication

import (
	"slices"
	"strconv"

	"weir/internal/common/base/sorted"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/metadata/racks"
)

// Apply brings the replicas to the state of the image. One goroutine calls it, with each delta in order.
// It only works out which partitions need what. Their disks do the work, and one that hangs is left behind.
func (m *Manager) Apply(img *image.Image, d *image.Delta) {
	finishTransfers := m.transfers.begin(img, d)
	defer finishTransfers()

	before := m.dispatcher.view.Load()
	now := m.buildView(before, img, d)
	joined := m.joined.Load()
	removed := m.startup.listRemoved(d)
	work := m.dispatcher.submit(func(p *plan) {
		p.publish(now)
		if joined {
			p.addDelta(before, d)
		}
		for _, log := range removed {
			p.addJob(log.name, func(*view) { m.startup.deleteLogsOf(log.name, log.topic) })
		}
	})
	if now.settings != before.settings || img.NumBrokers() != before.image.NumBrokers() {
		m.fetchers.Resize()
	}
	if !joined {
		work.runHere()
		m.startup.join(now)
		return
	}

	finished := work.runOnDisks()
	if !finished {
		m.announceDeposed(img, d)
	}
	if len(d.ChangedBrokers()) > 0 {
		m.isrs.everyone() // a broker that was unfenced may join ISRs
		m.starts.tell(m.o.Clock.Now(), img)
	}
	m.fetchers.Apply()
}

// buildView derives the settings of an image, and puts those into force that concern the whole broker.
func (m *Manager) buildView(before *view, img *image.Image, d *image.Delta) *view {
	now := *before
	now.image = img
	configs := d.ChangedConfigs()
	node := strconv.Itoa(int(m.o.NodeID))
	isOwn := func(r image.Resource) bool {
		return r.Type == image.ResourceBroker && (r.Name == "" || r.Name == node)
	}
	if slices.ContainsFunc(configs, isOwn) {
		clusterWide := img.Configs(image.ResourceBroker, "")
		now.settings = config.NewEffective(m.o.Static, clusterWide, img.Configs(image.ResourceBroker, node))
		m.setEffective(now.settings)
		m.limit()
	}
	if len(configs) > 0 || len(d.ChangedBrokers()) > 0 {
		now.racks = racks.Copy(img)
	}
	if changesDefaults(d) {
		now.inherited = policy.Inherit(img, now.settings)
	}
	if len(configs) > 0 || len(d.DeletedTopics()) > 0 {
		now.flushed = findFlushedTopics(img, now.settings)
		if !now.flushed.Includes(before.flushed) || !before.flushed.Includes(now.flushed) {
			now.flushChanges++
		}
	}
	return &now
}

// changesDefaults reports whether a delta may change what topics inherit.
func changesDefaults(d *image.Delta) bool {
	isOfBroker := func(r image.Resource) bool { return r.Type == image.ResourceBroker }
	return len(d.ChangedBrokers()) > 0 || slices.ContainsFunc(d.ChangedConfigs(), isOfBroker) ||
		slices.Contains(d.ChangedProtections(), policy.KeptKey)
}

// announceDeposed stops the coordinators whose partitions have a new leader, although their disk has yet to apply that.
// They would otherwise keep their clients from moving.
func (m *Manager) announceDeposed(img *image.Image, d *image.Delta) {
	for _, r := range m.listChangedReplicas(d) {
		p := img.Partition(replicaKey(r))
		if p != nil && p.Leader != m.o.NodeID {
			m.leadsNot(r)
		}
	}
}

// addDelta plans the work that leads from one view to the next.
func (p *plan) addDelta(before *view, d *image.Delta) {
	for _, t := range d.DeletedTopics() {
		for index := range t.Partitions() {
			p.addRemoval(before.image, image.PartitionID{Topic: t.ID, Partition: index})
		}
	}
	p.addChanged(before.image, d)
	if len(d.ChangedConfigs()) > 0 || d.FeaturesChanged() { // their verdicts may change
		p.addRoles(p.m.ledger.listTroubled())
	}
	p.addSettings(before, d)
}

// addChanged is the path of a failover, in which a delta may change every partition.
func (p *plan) addChanged(before *image.Image, d *image.Delta) {
	// A delta names each partition once. So without earlier work, no batch has to be searched for it.
	noEarlierWork := p.m.dispatcher.isIdleLocked()
	for _, topic := range d.ChangedTopics() {
		changed := d.ChangedPartitions(topic)
		for i, index := range changed {
			k := image.PartitionID{Topic: topic, Partition: index}
			name, hosted := hostedName(p.view.image, k, p.m.o.NodeID)
			if !hosted {
				p.addRemoval(before, k)
				continue
			}
			e := p.m.lookUp(k)
			if !noEarlierWork || e == nil || e.disk == nil {
				p.add(k, needsRole)
				continue
			}
			b := p.batchOf(e.disk)
			b.items = slices.Grow(b.items, (len(changed)-i)/len(p.m.disks))
			b.items = append(b.items, workItem{name: name, needs: needsRole})
		}
	}
}

func (p *plan) addSettings(before *view, d *image.Delta) {
	img := p.view.image
	for _, resource := range d.ChangedConfigs() {
		t, found := img.Topic(resource.Name)
		if !found || resource.Type != image.ResourceTopic {
			continue
		}
		p.addTopic(t, needsConfig)
		if tiered(img, t.Name) || tiered(before.image, t.Name) { // it may have to go offline, or come back
			p.addTopic(t, needsRole)
		}
	}
	for _, t := range policy.ListAffected(img, d) {
		p.addTopic(t, needsConfig)
	}
	for _, id := range d.ChangedMirrorTopics() {
		// A deleted mirror refuses writes until its replicas are dropped.
		if t, found := img.TopicByID(id); found {
			p.addTopic(t, needsConfig|needsMirrorState)
		}
	}

	var ofAll needs
	if p.view.inherited != before.inherited {
		ofAll |= needsConfig
	}
	if !p.view.racks.Equal(before.racks) {
		ofAll |= needsRacks
	}
	if !sorted.Equal(img.Drains(), before.image.Drains()) {
		ofAll |= needsDrains
	}
	if ofAll != 0 {
		p.addAll(ofAll)
	}
	if p.view.flushChanges != before.flushChanges {
		for _, disk := range p.m.disks {
			p.batchOf(disk).limitsFlushMark = true
		}
	}
}
