package restoreplan

import (
	"bytes"
	"fmt"
	"slices"

	"weir/internal/addon/registry"
	"weir/internal/common/protocol/batch"
)

// modelVersion is a version of a subject. Its number is also its id.
type modelVersion struct {
	id        int
	isDeleted bool
}

func (v modelVersion) buildRecord() registry.Record {
	r := buildSchema(fmt.Sprint("subject-", v.id%3), v.id, v.id, fmt.Sprint("text-", v.id), "")
	if v.isDeleted {
		r.Value = append(bytes.TrimSuffix(r.Value, []byte("}")), `,"deleted":true}`...)
	}
	return r
}

// changeSchemas registers a version, deletes one softly or then permanently, or compacts the registry's topic.
func (m *model) changeSchemas() {
	if _, exists := m.state[registry.Topic]; !exists {
		m.create(registry.Topic, 1)
	}
	t := m.state[registry.Topic]
	t.versions = slices.Clone(t.versions)
	l := &t.logs[0]
	var r registry.Record
	switch i, kind := m.random.IntN(max(len(t.versions), 1)), m.random.IntN(6); {
	case kind == 0:
		l.compact()
		return
	case kind <= 2 || len(t.versions) == 0:
		t.versions = append(t.versions, modelVersion{id: int(l.end) + 1})
		r = t.versions[len(t.versions)-1].buildRecord()
	case t.versions[i].isDeleted:
		r.Key = t.versions[i].buildRecord().Key
		t.versions = slices.Delete(t.versions, i, i+1)
	default:
		t.versions[i].isDeleted = true
		r = t.versions[i].buildRecord()
	}
	b := modelBatch{base: l.end, count: 1, producer: noProducer, written: m.now, key: string(r.Key)}
	builder := batch.NewBuilder(b.buildOptions())
	builder.Append(m.now.UnixMilli(), r.Key, r.Value, nil)
	b.bytes = builder.Build()
	l.batches = append(slices.Clip(l.batches), b)
	l.end++
	m.state[registry.Topic] = t
}

// compact keeps the last batch of each key.
func (l *modelLog) compact() {
	latest := map[string]int64{}
	for _, b := range l.batches {
		latest[b.key] = b.base
	}
	l.batches = slices.DeleteFunc(slices.Clone(l.batches), func(b modelBatch) bool { return b.base < latest[b.key] })
}

// checkSchemas compares the restored versions with those at the time. Later ones may only return as deleted.
func (v verdict) checkSchemas(past *Past, got Topic, was modelTopic) {
	readRecords(v.t, v.repository, got, 0, 0)
	state, err := past.ReadSchemas(v.t.Context(), got.Source)
	must(v.t, err)
	isDeleted := map[int]bool{}
	for version := range state.WithPrefix(registry.Subject{}) {
		v.require(version.Text == fmt.Sprint("text-", version.ID), "schema %d has its own text", version.ID)
		isDeleted[int(version.ID)] = version.Deleted
	}
	copies := v.listCopies(got.Name, was.id)
	for _, version := range copies[len(copies)-1].versions {
		_, exists := isDeleted[version.id]
		isLater := int64(version.id) > was.logs[0].end
		v.require(exists, "the id %d is not given out again", version.id)
		v.require(!isLater || isDeleted[version.id], "the later schema %d is deleted", version.id)
	}
	isWhole := !slices.ContainsFunc(was.logs[0].batches, func(b modelBatch) bool {
		return !slices.ContainsFunc(copies, func(c modelTopic) bool {
			_, isHeld := c.logs[0].findBatch(b.base)
			return isHeld
		})
	})
	if !isWhole {
		v.require(v.isNamed(lacksRecords, got.Name), "the compacted schemas are named")
		return
	}
	for _, version := range was.versions {
		deleted, exists := isDeleted[version.id]
		v.require(exists && deleted == version.isDeleted, "schema %d is as it was", version.id)
	}
	for id, deleted := range isDeleted {
		existed := slices.ContainsFunc(was.versions, func(version modelVersion) bool { return version.id == id })
		v.require(existed || deleted, "schema %d does not return", id)
	}
}
