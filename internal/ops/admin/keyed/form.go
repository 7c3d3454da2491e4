package keyed

import (
	"context"
	"encoding/binary"
	"slices"
)

// Origin says how a tombstone's key was made.
type Origin int

// A key is taken as it was typed, or encoded by the latest or a named version of a schema.
const (
	Typed Origin = iota
	ByLatestSchema
	ByNamedSchema
)

// FindOrigin returns the origin of a key.
func FindOrigin(isEncoded, namesVersion bool) Origin {
	switch {
	case !isEncoded:
		return Typed
	case namesVersion:
		return ByNamedSchema
	}
	return ByLatestSchema
}

// FormError means that a tombstone would miss, because the topic's keys are encoded in another way.
type FormError string

func (e FormError) Error() string { return string(e) }

// noSchema is the form of a key that does not begin with a schema id.
const noSchema = -1

// maxForms is enough for the versions of a key's schema. Binary numbers look like endless ids.
const maxForms = 1000

// forms are the schema ids with which keys begin.
type forms []int64

func readForm(key []byte) int64 {
	if len(key) < 5 || key[0] != 0 {
		return noSchema
	}
	return int64(binary.BigEndian.Uint32(key[1:]))
}

func (f *forms) add(key []byte) {
	form := readForm(key)
	if !slices.Contains(*f, form) && (len(*f) < maxForms || form == noSchema) {
		*f = append(*f, form)
	}
}

func (f forms) lack(form int64) bool { return len(f) > 0 && !slices.Contains(f, form) }

// CheckForm refuses a tombstone's key that a person has entered in another encoding than the topic's keys have.
// Compaction compares bytes, and those include the schema's id.
func (p *Placer) CheckForm(ctx context.Context, key []byte, origin Origin) error {
	form := readForm(key)
	if p.SkipsSearch || !p.MayRead || origin == Typed && form != noSchema {
		return nil
	}
	if err := p.loadSample(ctx); err != nil {
		return err
	}
	if origin == Typed && !p.sample.forms.lack(noSchema) {
		return nil
	}
	if err := p.loadStrays(ctx); err != nil {
		return err
	}
	found := p.strays.forms
	switch {
	case origin == Typed && found.lack(noSchema):
		return FormError("the tombstone would delete nothing: the topic's keys are all encoded, and this one is not")
	case found.lack(form):
		return FormError("the tombstone would delete nothing: no key of the topic begins with this schema's id")
	case origin == ByLatestSchema && len(found) > 1:
		return FormError("the topic's keys have several schemas, and a tombstone deletes the key in only one of them")
	}
	return nil
}
