package schemas

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"weir/internal/addon/registry"
	"weir/internal/ops/admin"
)

// pageVersions is the most that Confluent's server lists at a time.
const pageVersions = 1000

// VersionKey names a version.
type VersionKey struct {
	Subject registry.Subject
	Number  int32
}

// Reader collects parts of a registry. Its methods must be called one after the other.
type Reader struct {
	pool *Pool

	mu       sync.Mutex
	versions map[VersionKey]*registry.Version
	configs  map[registry.Subject]registry.Config
	modes    map[registry.Subject]registry.Mode
}

// NewReader returns a reader that has nothing yet.
func (p *Pool) NewReader() *Reader {
	return &Reader{
		pool: p, versions: map[VersionKey]*registry.Version{},
		configs: map[registry.Subject]registry.Config{}, modes: map[registry.Subject]registry.Mode{},
	}
}

// Contents returns what has been read, in no order.
func (r *Reader) Contents() registry.Contents {
	return registry.Contents{Versions: slices.Collect(maps.Values(r.versions)), Configs: r.configs, Modes: r.modes}
}

// ListSubjects returns the subjects that the client may see, in all contexts.
func (p *Pool) ListSubjects(ctx context.Context) (subjects []registry.Subject, _ error) {
	var names []string
	err := p.get(ctx, "/subjects", nil, &names)
	for _, name := range names {
		subjects = append(subjects, registry.ParseSubject(name))
	}
	return subjects, err
}

// ReadVersions adds the versions of the subjects with the prefixes, and leaves out those that the client may not read.
// It asks twice, because not every registry marks the deleted ones.
func (r *Reader) ReadVersions(ctx context.Context, prefixes ...string) error {
	for _, withDeleted := range []bool{true, false} {
		err := admin.RunEach(prefixes, func(prefix string) error { return r.readPages(ctx, prefix, withDeleted) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) readPages(ctx context.Context, prefix string, withDeleted bool) error {
	query := url.Values{"subjectPrefix": {prefix}, "deleted": {strconv.FormatBool(withDeleted)}}
	query.Set("limit", strconv.Itoa(pageVersions))
	for offset := 0; ; offset += pageVersions {
		query.Set("offset", strconv.Itoa(offset))
		var page []versionBody
		if err := r.pool.get(ctx, "/schemas", query, &page); err != nil {
			return err
		}
		for _, body := range page {
			r.addVersion(body, withDeleted)
		}
		if len(page) != pageVersions { // a longer page is from a registry that lists all at once
			return nil
		}
	}
}

func (r *Reader) addVersion(body versionBody, isDeleted bool) {
	key := VersionKey{registry.ParseSubject(body.Subject), body.Version}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.versions[key] = &registry.Version{
		Subject: key.Subject, Number: key.Number, ID: body.ID, Deleted: isDeleted, Definition: body.Definition,
	}
}

// SelectUnread returns the subjects of which no live version has been read.
func (r *Reader) SelectUnread(subjects []registry.Subject) []registry.Subject {
	isRead := map[registry.Subject]bool{}
	for key, v := range r.versions {
		isRead[key.Subject] = isRead[key.Subject] || !v.Deleted
	}
	return slices.DeleteFunc(slices.Clone(subjects), func(s registry.Subject) bool { return isRead[s] })
}

// CheckReadable tells subjects without versions from those that ReadVersions left out.
func (r *Reader) CheckReadable(ctx context.Context, subjects []registry.Subject) error {
	return admin.RunEach(r.SelectUnread(subjects), func(subject registry.Subject) error {
		return ignoreMissing(r.pool.get(ctx, joinPath("/subjects", subject)+"/versions/latest", nil, nil))
	})
}

func ignoreMissing(err error) error {
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// ReadReferences adds some versions if they exist, and all that the versions of the reader refer to.
func (r *Reader) ReadReferences(ctx context.Context, wanted []VersionKey) error {
	isTried := map[VersionKey]bool{}
	for {
		for _, v := range r.versions {
			for _, ref := range v.References {
				subject := registry.ParseSubjectIn(v.Subject.Context, ref.Subject)
				wanted = append(wanted, VersionKey{subject, ref.Version})
			}
		}
		var missing []VersionKey
		for _, key := range wanted {
			if r.versions[key] == nil && !isTried[key] {
				missing, isTried[key] = append(missing, key), true
			}
		}
		if len(missing) == 0 {
			return nil
		}
		if err := admin.RunEach(missing, func(key VersionKey) error { return r.readVersion(ctx, key) }); err != nil {
			return err
		}
		wanted = nil
	}
}

func (r *Reader) readVersion(ctx context.Context, key VersionKey) error {
	var body versionBody
	path := fmt.Sprintf("%s/versions/%d", joinPath("/subjects", key.Subject), key.Number)
	err := r.pool.get(ctx, path, nil, &body)
	isDeleted := errors.Is(err, ErrNotFound)
	if isDeleted {
		err = r.pool.get(ctx, path, url.Values{"deleted": {"true"}}, &body)
	}
	if err == nil {
		r.addVersion(body, isDeleted)
	}
	return ignoreMissing(err)
}

// ReadSettings adds the configurations and modes that subjects have of their own, or that contexts have in force.
func (r *Reader) ReadSettings(ctx context.Context, subjects []registry.Subject) error {
	var reads []func() error
	for _, subject := range subjects {
		reads = append(reads,
			func() error { return r.readConfig(ctx, subject, subject, nil) },
			func() error { return r.readMode(ctx, subject, subject, nil) })
	}
	return runAll(reads)
}

// ReadInherited follows ReadSettings, and adds what the subjects inherit from contexts that it has not read.
// It asks about the subjects, because a context's settings need a right on the cluster.
func (r *Reader) ReadInherited(ctx context.Context, subjects []registry.Subject) error {
	configSources, modeSources := map[registry.Subject]registry.Subject{}, map[registry.Subject]registry.Subject{}
	for _, subject := range subjects {
		if _, isRead := r.configs[subject.Scope()]; isRead {
			continue
		}
		if _, hasOwn := r.configs[subject]; hasOwn { // it may inherit some fields
			configSources[subject] = subject
		} else {
			configSources[subject.Scope()] = subject
		}
		if _, hasOwn := r.modes[subject]; !hasOwn {
			modeSources[subject.Scope()] = subject
		}
	}
	inherited := url.Values{"defaultToGlobal": {"true"}}
	var reads []func() error
	for target, source := range configSources {
		reads = append(reads, func() error { return r.readConfig(ctx, target, source, inherited) })
	}
	for target, source := range modeSources {
		reads = append(reads, func() error { return r.readMode(ctx, target, source, inherited) })
	}
	return runAll(reads)
}

func runAll(calls []func() error) error {
	return admin.RunEach(calls, func(call func() error) error { return call() })
}

func (r *Reader) readConfig(ctx context.Context, target, source registry.Subject, query url.Values) error {
	var config registry.Config
	if err := r.pool.get(ctx, joinPath("/config", source), query, &config); err != nil {
		return ignoreMissing(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.configs[target] = config
	return nil
}

func (r *Reader) readMode(ctx context.Context, target, source registry.Subject, query url.Values) error {
	var body modeBody
	if err := r.pool.get(ctx, joinPath("/mode", source), query, &body); err != nil {
		return ignoreMissing(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.modes[target] = body.Mode
	return nil
}
