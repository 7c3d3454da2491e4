package link

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/mirror"
)

// FindReserved returns the link for each of some names that an open link selects and that its source has. A source that does not
// respond reserves nothing, so that its outage stops no local application; the link later reports any conflict.
// Only ctx bounds the wait.
func (m *Manager) FindReserved(ctx context.Context, names []string) map[string]string {
	links := slices.Collect(m.o.Image().Mirrors().Links())
	found := make([][]string, len(links))
	clock.All(m.o.Clock, len(links), len(links), func(i int) {
		var err error
		if found[i], err = m.findAtSource(ctx, links[i], names); err != nil { // the link's status shows a failure that lasts
			m.o.Logger.Debug("cannot ask the source about new topics", "link", links[i].Name, "err", err)
		}
	})
	reserved := map[string]string{}
	for i, some := range found {
		for _, name := range some {
			reserved[name] = links[i].Name
		}
	}
	return reserved
}

func (m *Manager) findAtSource(ctx context.Context, l *mirror.Link, names []string) (found []string, _ error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return l.Closed || !l.SelectsTopic(name) })
	if len(names) == 0 {
		return nil, nil
	}
	client, err := m.openLookup(l)
	if err != nil {
		return nil, err
	}
	meta, err := client.Metadata(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, t := range meta.Topics {
		if t.Topic != nil && (t.ErrorCode == 0 || t.ErrorCode == kerr.LeaderNotAvailable.Code) && l.SelectsTopic(*t.Topic) {
			found = append(found, *t.Topic)
		}
	}
	return found, nil
}

// openLookup keeps its result, because a client asks for a missing topic several times a second.
func (m *Manager) openLookup(l *mirror.Link) (*source.Client, error) {
	m.mu.Lock()
	client := m.lookups[l.Source]
	m.mu.Unlock()
	if client != nil {
		return client, nil
	}
	client, err := m.o.newClient(l) // may read files, and Apply must not wait for that
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped {
		return nil, context.Canceled
	}
	m.lookups[l.Source] = cmp.Or(m.lookups[l.Source], client)
	return m.lookups[l.Source], nil
}

// closeLookupsLocked closes the clients of the sources that no link of set has.
func (m *Manager) closeLookupsLocked(set mirror.Set) {
	for s, client := range m.lookups {
		if !slices.ContainsFunc(slices.Collect(set.Links()), func(l *mirror.Link) bool { return l.Source == s }) {
			delete(m.lookups, s)
			clock.Go(m.o.Clock, client.Close)
		}
	}
}
