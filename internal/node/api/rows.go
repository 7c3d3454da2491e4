package api

import "weir/internal/common/protocol/wire"

// reserveRow charges a row of the response, given as a pointer, to the memory budget. Handlers call it for rows whose size
// depends on the node's state, since a short request can ask for a large row many times.
func (c *Call) reserveRow(row any) error { return c.Conn.Reserve(wire.PrepareResponse(row).Total()) }

// listingReserve is charged in advance for a response that lists the node's state in one step. It limits how many of those are
// built while earlier ones wait for memory.
const listingReserve = 4 << 20

// topicRows maps topics to their rows in a response that lists each topic once.
type topicRows[T any] map[partKey]int

// add appends row to rows, unless its topic has a row already: then it returns that one, for the caller to merge into.
func (m topicRows[T]) add(rows *[]T, topic partKey, row T) *T {
	if i, ok := m[topic]; ok {
		return &(*rows)[i]
	}
	m[topic] = len(*rows)
	*rows = append(*rows, row)
	return nil
}

func setOf[T comparable](items []T) map[T]bool {
	set := map[T]bool{}
	for _, item := range items {
		set[item] = true
	}
	return set
}
