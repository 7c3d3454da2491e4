package group

import (
	"slices"
	"time"

	"weir/internal/node/metadata/image"
)

// A partition that is empty at any time after a group has subscribed holds nothing from before. So the leaders are
// asked in the background, and no join waits for them. They are asked again while the starts are not stored, because
// a group that reads a partition's records and does not commit must lose its start.

const (
	surveyInterval = 30 * time.Second
	// surveyRetry follows a survey that a leader has not answered.
	surveyRetry = 2 * time.Second
	// maxMisses outlasts the session of a crashed member, and the start of its successor.
	maxMisses = 4
)

// HasRecords is the result of a survey for a partition that is not empty.
const HasRecords = -1

// Survey asks which partitions are empty. Its results must be passed to Core.FinishSurvey.
type Survey struct {
	Partitions []image.PartitionID
	group      *groupStarts
}

// listStarts gives a start, for a survey to confirm, to each partition without an offset in the topics to which a
// group has newly subscribed.
func (c *Core) listStarts(s Step, g *groupStarts) {
	for _, name := range c.listSubscribed(s, g.id) {
		t, exists := s.Image.Topic(name)
		if !exists || g.topics[t.ID] != nil && g.topics[t.ID].isListed || !c.isReading(s, g.id, t) {
			continue
		}
		ts := g.openTopic(t.ID, s.Now)
		ts.isListed, ts.surveyAt = true, s.Now
		for p := range int32(t.NumPartitions()) {
			if s.findOffset(g.id, t, p) == nil {
				ts.add(p, unsurveyed)
			}
		}
	}
}

func (sv *Survey) add(t *image.Topic, ts *topicStarts) {
	for _, st := range ts.starts {
		sv.Partitions = append(sv.Partitions, image.PartitionID{Topic: t.ID, Partition: st.partition})
	}
}

// FinishSurvey takes the offset at which each empty partition begins, or HasRecords. A partition whose leader has not
// answered is missing.
func (c *Core) FinishSurvey(s Step, sv *Survey, results map[image.PartitionID]int64) {
	g := sv.group
	if c.soft.starts.byGroup[g.id] != g {
		return
	}
	g.isSurveying = false
	for rest := sv.Partitions; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(id image.PartitionID) bool { return id.Topic != rest[0].Topic })
		if n < 0 {
			n = len(rest)
		}
		c.applySurvey(s, g, rest[:n], results)
		rest = rest[n:]
	}
	c.soft.starts.reviews.Set(g, s.Now)
}

// applySurvey takes the results for some partitions of one topic.
func (c *Core) applySurvey(s Step, g *groupStarts, asked []image.PartitionID, results map[image.PartitionID]int64) {
	t, exists := s.Image.TopicByID(asked[0].Topic)
	if !exists || g.topics[t.ID] == nil {
		return
	}
	ts := g.topics[t.ID]
	// A retry is no new chance to commit.
	mayMiss := !ts.isRetry && !s.commitsTo(g.id, t)
	ts.surveyAt, ts.isRetry = s.Now.Add(surveyInterval), false
	var missed []*start
	for _, id := range asked {
		i, found := ts.search(id.Partition)
		if !found {
			continue
		}
		st := &ts.starts[i]
		switch offset, isAnswered := results[id]; {
		case !isAnswered && st.offset == unsurveyed:
			ts.surveyAt, ts.isRetry = s.Now.Add(surveyRetry), true
		case !isAnswered:
		case offset != HasRecords:
			st.offset = offset
		case st.offset == unsurveyed:
			st.misses = maxMisses
		case mayMiss:
			missed = append(missed, st)
		}
	}
	if len(missed) > 0 { // reading the assignment is slow in a large group
		assigned := s.State.knownPartitions(g.id, t)
		for _, st := range missed {
			if st.partition < assigned { // the members may not know of an added one yet
				st.misses++
			}
		}
	}
	ts.remove(func(st start) bool { return st.misses >= maxMisses })
}
