package restoreplan

import (
	"context"
	"errors"
	"slices"
	"testing"

	"weir/internal/addon/registry"
)

var errKilled = errors.New("killed")

// contestedLog lets a client write before one append, and refuses all from another one on.
type contestedLog struct {
	records                  []registry.Record
	appends, rivalAt, killAt int
	rival                    func(*registry.State) registry.Record
}

func (l *contestedLog) Read(context.Context) ([]registry.Record, error) { return l.records, nil }

func (l *contestedLog) Append(_ context.Context, r registry.Record) (int64, error) {
	if l.appends == l.killAt {
		return 0, errKilled
	}
	if l.appends == l.rivalAt {
		l.add(l.rival(l.load()))
	}
	l.appends++
	return l.add(r), nil
}

func (l *contestedLog) add(r registry.Record) int64 {
	r.Offset = int64(len(l.records))
	l.records = append(l.records, r)
	return r.Offset
}

func (l *contestedLog) load() *registry.State { return ApplyRecords(new(registry.State), l.records...) }

func (l *contestedLog) restore(t *testing.T) {
	old := ApplyRecords(new(registry.State), buildSchema("s", 1, 1, "a", ""), buildSchema("s", 2, 2, "b", ""))
	plan := planCopy(nil, nil, nil)
	decide := func(s *registry.State) []registry.Record { return plan.RecoverSchemas(old, s, true) }
	if err := AddSchemas(t.Context(), l, decide); err != nil && !errors.Is(err, errKilled) {
		t.Fatal(err)
	}
}

func TestARegistrationSurvivesAKilledRestore(t *testing.T) {
	register := func(s *registry.State) registry.Record { return buildSchema("s", s.Stats().Versions+1, 9, "new", "") }
	for rivalAt := range 4 {
		for killAt := rivalAt + 1; killAt < 8; killAt++ {
			log := &contestedLog{rivalAt: rivalAt, killAt: killAt, rival: register}
			log.restore(t)
			if len(slices.Collect(log.load().WithID("", 9))) == 0 {
				t.Fatalf("a registration before write %d is lost with a kill before write %d", rivalAt, killAt)
			}
			log.killAt = -1
			log.restore(t)
			if got := log.load().Stats(); got.Schemas != 3 || got.Unreadable != 0 {
				t.Errorf("with writes %d and %d, a second run leaves %+v", rivalAt, killAt, got)
			}
		}
	}
}

func TestARegistryThatIgnoresClaimsKeepsItsVersion(t *testing.T) {
	register := func(*registry.State) registry.Record { return buildSchema("s", 1, 9, "new", "") }
	log := &contestedLog{rivalAt: 1, killAt: -1, rival: register}
	log.restore(t)
	for i := range log.records {
		log.records[i].Offset += 100 // no claim is valid there
	}
	if got := log.load().Stats(); got.Schemas != 3 {
		t.Errorf("got %+v, want 3 schemas", got)
	}
}
