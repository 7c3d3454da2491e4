package registry

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"

	"weir/internal/addon/registry/schema"
)

// Formats parses schemas of every type.
type Formats interface {
	Parse(schema.Type, schema.Source) (schema.Schema, error)
	// Fingerprint returns NewFingerprint of what Parse returns, or the zero value if Parse fails. One request may need it for
	// every version of a subject, so it is worth caching.
	Fingerprint(schema.Type, schema.Source) Fingerprint
}

// Fingerprint identifies a schema, however its text was laid out.
type Fingerprint struct {
	text, normalized [sha256.Size]byte
	resolved         [sha256.Size]byte // of the normalized text without references; zero if there is no such text
	imported         [sha256.Size]byte // see schema.Keys
}

// NewFingerprint returns the fingerprint of a schema.
func NewFingerprint(s schema.Schema) Fingerprint {
	if matcher, ok := s.(schema.Matcher); ok {
		return fingerprintKeys(matcher.Keys())
	}
	f := Fingerprint{text: sha256.Sum256([]byte(s.Text())), normalized: sha256.Sum256([]byte(s.Normalized()))}
	if resolver, ok := s.(schema.Resolver); ok {
		// If it is too large to resolve, then no request can hold it in that form.
		if resolved, err := resolver.Resolve(); err == nil {
			f.resolved = sha256.Sum256([]byte(resolved.Normalized()))
		}
	}
	return f
}

// hasTextOf reports whether both schemas parse and are printed alike.
func (f Fingerprint) hasTextOf(other Fingerprint, normalize bool) bool {
	return f != Fingerprint{} && (f.text == other.text || normalize && f.normalized == other.normalized)
}

// Request is a schema that a caller registers, looks up or tests.
type Request struct {
	Subject Subject
	Definition
	ID, Version int32  // chosen by the caller, if positive
	GUID        string // that an imported schema had, if known
	Normalize   bool
	Verbatim    bool // store the text exactly as it was sent, unless it is normalized
	Access      Access
	Formats     Formats
}

// candidate is a request, completed from the subject's configuration and latest version.
type candidate struct {
	state   *State
	request Request
	config  Config
	stored  Definition // as it would be stored
	// A schema that does not parse can still match one that another registry stored.
	parsed   schema.Schema
	parseErr error

	ignoresBuiltIns bool // see matchGenerated
}

func (s *State) prepare(r Request) (*candidate, error) {
	c := &candidate{state: s, config: s.Config(r.Subject)}
	if err := validateMetadata(r.Metadata, r.RuleSet); err != nil {
		return nil, err
	}
	c.stored = r.Definition
	importing := s.Mode(r.Subject) == Import
	senderNormalizes := r.Normalize && r.Text != "" && !importing
	if !importing {
		r.Normalize = r.Normalize || c.config.Normalize != nil && *c.config.Normalize
		c.stored = c.config.complete(r.Definition, s.history(r.Subject, false))
		r.Text = c.stored.Text
	}
	c.request = r
	c.stored.canonicalize()
	if r.Text == "" {
		return nil, Errorf(InvalidSchema, "Invalid schema: the field \"schema\" is missing or empty")
	}
	var err error
	if c.stored.References, err = s.pinReferences(r.Subject.Context, c.stored.References, r.Access); err != nil {
		return nil, err
	}
	source, err := s.resolve(r.Subject.Context, c.stored)
	if err != nil {
		c.parseErr = err
		return c, nil
	}
	if c.parsed, err = c.parse(source, senderNormalizes); err == nil {
		if r.Normalize {
			c.stored.Text = c.parsed.Normalized()
		} else if !importing && !r.Verbatim {
			c.stored.Text = c.parsed.Text()
		}
		source.Text = c.stored.Text
		err = source.CheckSize() // printing may have made it too long to be parsed again
	}
	if err != nil {
		c.parseErr = Errorf(InvalidSchema, "Invalid schema: %v", err)
	}
	return c, nil
}

// complete adds the metadata and rules that a new version inherits. A request with nothing but these keeps the latest text.
func (c Config) complete(d Definition, history []*Version) Definition {
	var latest Definition
	if len(history) > 0 {
		latest = history[len(history)-1].Definition
	}
	if d.Text == "" && !(isAbsent(d.Metadata) && isAbsent(d.RuleSet)) {
		d.Type, d.Text, d.References = latest.Type, latest.Text, latest.References
	}
	d.Metadata = mergeLayers(c.DefaultMetadata, presentOr(d.Metadata, latest.Metadata), c.OverrideMetadata)
	d.RuleSet = mergeLayers(c.DefaultRuleSet, presentOr(d.RuleSet, latest.RuleSet), c.OverrideRuleSet)
	return d
}

// match returns the last of the versions that has the candidate's schema, or nil. It prefers one with the same text.
// Serializers send neither metadata nor rules, so a request without them matches any.
func (c *candidate) match(versions []*Version) *Version {
	v := c.matchBy(versions, bytes.Equal)
	if v == nil && (!isAbsent(c.request.Metadata) || !isAbsent(c.request.RuleSet)) {
		return c.matchBy(versions, equalButForDefaults)
	}
	return v
}

// matchBy is match with one way to compare stored metadata and rules with those that were sent.
func (c *candidate) matchBy(versions []*Version, equal func(stored, sent []byte) bool) *Version {
	r := c.request
	metadata, rules := mergeLayers(r.Metadata), mergeLayers(r.RuleSet)
	var similar []*Version
	for _, v := range slices.Backward(versions) {
		sameReferences := c.hasReferencesOf(v)
		referencesFit := sameReferences || len(c.stored.References) == 0
		if v.Type != c.stored.Type || !referencesFit {
			continue
		}
		metadataFits := isAbsent(r.Metadata) || equal(v.Metadata, metadata) || equal(v.Metadata, c.stored.Metadata)
		rulesFit := isAbsent(r.RuleSet) || equal(v.RuleSet, rules) || equal(v.RuleSet, c.stored.RuleSet)
		if !metadataFits || !rulesFit {
			continue
		}
		if sameReferences && (v.Text == c.stored.Text || v.Text == r.Text) {
			return v
		}
		similar = append(similar, v)
	}
	if len(similar) == 0 {
		return nil
	}
	return c.matchParsed(similar)
}

// matchParsed returns the first version that is printed like the candidate, or else the first that is the same schema
// in another form.
func (c *candidate) matchParsed(versions []*Version) *Version {
	if v := c.matchLegacyText(versions); v != nil {
		return v
	}
	r := c.request
	var want Fingerprint
	if c.parseErr == nil {
		want = NewFingerprint(c.parsed)
	} else if v := c.matchUnparsed(versions); v != nil {
		return v
	}
	var equivalent *Version
	bytesLeft := 2 * schema.MaxBytes // for parsing the request again, which could happen for each version
	for _, v := range versions {
		source, err := c.state.Source(v)
		if err != nil {
			continue // without its references it can match only by its text
		}
		got := r.Formats.Fingerprint(v.Format(), source)
		sameReferences := c.hasReferencesOf(v)
		switch {
		case sameReferences && got.hasTextOf(want, r.Normalize):
			return v
		case equivalent != nil:
		case v.Format() == schema.Avro:
			// Avro's data can be read only with the writer's exact types, so the request must define them all.
			if want.resolved != [sha256.Size]byte{} && want.resolved == got.resolved {
				equivalent = v
			}
		case c.parseErr == nil && got.imported != want.imported: // the version has replaced a built-in import
		case !sameReferences && bytesLeft > 0:
			bytesLeft -= len(r.Text)
			source.Text = r.Text // the request has no references, so it borrows the version's
			if got.hasTextOf(r.Formats.Fingerprint(v.Format(), source), r.Normalize) {
				equivalent = v
			}
		}
	}
	return equivalent
}

// hasReferencesOf ignores their order, which some clients take from a hash table, and whether they spell out their context.
func (c *candidate) hasReferencesOf(v *Version) bool {
	if len(v.References) != len(c.stored.References) && v.Type != schema.Protobuf {
		return false
	}
	byName := func(references []Reference) []Reference {
		sorted := slices.Clone(references)
		slices.SortStableFunc(sorted, func(a, b Reference) int { return cmp.Compare(a.Name, b.Name) })
		if c.ignoresBuiltIns {
			sorted = slices.DeleteFunc(sorted, isBuiltIn)
		}
		return slices.Compact(sorted) // Go's serializer lists a public import twice
	}
	return slices.EqualFunc(byName(v.References), byName(c.stored.References), func(a, b Reference) bool {
		context := v.Subject.Context
		return a.Name == b.Name && a.Version == b.Version && ParseSubjectIn(context, a.Subject) == ParseSubjectIn(context, b.Subject)
	})
}

// Lookup returns the version of a subject that has the request's schema.
func (s *State) Lookup(r Request, withDeleted bool) (*Version, error) {
	versions, err := s.Versions(r.Subject, withDeleted)
	if err != nil {
		return nil, err
	}
	versions = s.keepReadable(r, versions)
	c, err := s.prepare(r)
	if err != nil {
		return nil, err
	}
	v := c.match(versions)
	if v == nil && r.Type == schema.Protobuf {
		v = c.matchGenerated(versions)
	}
	if v != nil {
		return v, nil
	}
	return nil, cmp.Or(c.parseErr, Errorf(SchemaNotFound, "Schema not found"))
}
