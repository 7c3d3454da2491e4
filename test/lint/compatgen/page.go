package main

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/api"
)

const intro = `# Protocol

<!-- Generated from internal/node/api by "go generate ./test/lint/compatgen". -->

These are the Kafka APIs that a Weir node serves. It serves each of them in every version that Apache Kafka 4.4.0 serves and, except for
AlterPartition, in the older versions that Apache Kafka 4 has dropped. ApiVersions advertises this table; it includes the two
[telemetry](telemetry.md) APIs only when a collector is set.

See also the [permissions](authorization.md#permissions) and [limits](resource-limits.md) of requests, and
[where responses differ](differences.md) from Apache Kafka's.

| key | API | versions | listeners |
|----:|-----|----------|-----------|
`

// served is an API of one of the tables of package api.
type served struct {
	notImplemented     string
	broker, controller bool
}

// page is the text of docs/reference/protocol.md; dir is the folder of package api.
func page(dir string) ([]byte, error) {
	docs, err := readDocs(dir)
	if err != nil {
		return nil, err
	}
	found, err := collect(docs)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	var gaps strings.Builder
	b.WriteString(intro)
	for a := range wire.APIs() {
		s := found[a.Key]
		if s == nil {
			fmt.Fprintf(&gaps, "- %s (key %d) is not served. A request closes the connection.\n", a.Name, a.Key)
			continue
		}
		fmt.Fprintf(&b, "| %d | %s | %s | %s |\n", a.Key, a.Name, versions(a.Versions), s.listeners())
		if s.notImplemented != "" {
			fmt.Fprintf(&gaps, "- %s: %s\n", a.Name, s.notImplemented)
		}
	}
	if gaps.Len() > 0 {
		b.WriteString("\n## Not implemented\n\n" + gaps.String())
	}
	return b.Bytes(), nil
}

// collect asks both tables for what they serve, by API key.
func collect(docs map[string]string) ([]*served, error) {
	last := int16(0)
	for a := range wire.APIs() {
		last = max(last, a.Key)
	}
	found := make([]*served, last+1)
	node := &api.Node{}
	for _, table := range []struct {
		handlers []api.Handler
		mark     func(*served)
	}{
		{node.BrokerTable().Handlers(), func(s *served) { s.broker = true }},
		{node.ControllerTable().Handlers(), func(s *served) { s.controller = true }},
	} {
		for _, h := range table.handlers {
			key := int16(h.Key())
			if found[key] == nil {
				if _, ok := wire.Lookup(key); !ok {
					return nil, fmt.Errorf("key %d is served and not in the table of APIs", key)
				}
				name := reflect.TypeOf(h).Elem().Name()
				d, ok := docs[name]
				if !ok {
					return nil, fmt.Errorf("handler %s has no comment", name)
				}
				found[key] = &served{notImplemented: d}
			}
			table.mark(found[key])
		}
	}
	return found, nil
}

func versions(r wire.Range) string {
	if r.Min == r.Max {
		return fmt.Sprint(r.Min)
	}
	return fmt.Sprintf("%d–%d", r.Min, r.Max)
}

func (s *served) listeners() string {
	switch {
	case s.broker && s.controller:
		return "broker, controller"
	case s.controller:
		return "controller"
	}
	return "broker"
}
