// Package records is the console's view of a topic's records. It reads with plain Fetch requests, so it joins no group,
// commits nothing and creates no topic.
//
//	reader.go     package reader with the console's limits and errors
//	selection.go  the partitions and the position that an address selects
//	paging.go     one page of records, merged from partitions
//	view.go       how a request decodes records
//	rows.go       records as table rows;  export.go  as files
//	browse.go     the Records page
//	follow.go     the live view
//	search.go     the search;  match.go  its patterns
//	record.go     one record, and downloads;  format.go  JSON, text and hex
//	produce.go    writes one record;  again.go  fills its form from a record
//	encode.go     encodes it by schemas;  topicschemas.go  finds the topic's own;  preview.go  shows the result
//	unedited.go   keeps the bytes of a value that is produced again
//	part.go       treats keys and values alike
//	command.go    the equivalent commands
package records

import (
	"context"
	_ "embed"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/console/subjects"
	"weir/internal/ops/console/web"
)

//go:embed records.css
var stylesheet []byte

// Limits for all viewers together. They bound memory, because each fetch holds one response and one inflated record.
const (
	maxFetches   = 4
	maxSearches  = maxFetches - 1 // leaves a fetch for browsing
	maxDownloads = 2
)

type area struct {
	decoder   func(*web.Request) (*decode.Decoder, error)
	fetches   semaphore
	searches  semaphore
	downloads semaphore
	compiles  *limit.Limit

	registry      subjects.Registry
	lookupTimeout time.Duration
}

func newArea(limits *limit.Set) *area {
	a := &area{fetches: make(semaphore, maxFetches), searches: make(semaphore, maxSearches), downloads: make(semaphore, maxDownloads)}
	a.compiles = limits.Register(limit.Spec{Name: "console_patterns", Max: maxCompiles, Effect: "searches in the console wait for each other"})
	return a
}

// Register adds the area's pages.
func Register(r *web.Router, decoder func(*web.Request) (*decode.Decoder, error), registry subjects.Registry) {
	a := newArea(r.Limits())
	a.decoder, a.registry, a.lookupTimeout = decoder, registry, lookupTimeout
	r.Asset("/assets/records.css", stylesheet)
	r.Page("/records", a.browsePage)
	r.Page("/records/record", a.recordPage)
	r.Region("/records/expand", a.expand)
	r.Download("/records/download", a.download)
	r.Download("/records/export", a.export)
	r.Page("/records/follow", a.followPage)
	r.Stream("/records/follow/events", a.follow)
	r.Page("/records/search", a.searchPage)
	r.Stream("/records/search/events", a.search)
	r.Change("/records/produce", a.produceForm, a.planProduce)
}

type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) tryAcquire() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s semaphore) release() { <-s }
