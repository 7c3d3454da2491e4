package registry

import (
	"crypto/sha256"
	"slices"
	"strings"

	"weir/internal/addon/registry/schema"
)

// Protobuf is stored as it was sent, so this file finds the versions that have a schema in another text.

func fingerprintKeys(keys schema.Keys) Fingerprint {
	return Fingerprint{
		text:       sha256.Sum256([]byte(keys.Exact)),
		normalized: sha256.Sum256([]byte(keys.Normalized)),
		imported:   sha256.Sum256([]byte(keys.Imported)),
	}
}

// parse parses the request's schema in the form by which its sender writes records.
func (c *candidate) parse(source schema.Source, senderNormalizes bool) (schema.Schema, error) {
	parsed, err := c.request.Formats.Parse(c.stored.Format(), source)
	matcher, ok := parsed.(schema.Matcher)
	if !ok || !senderNormalizes {
		return parsed, err
	}
	c.request.Text = matcher.AsNormalizingClient()
	if c.request.Text == source.Text {
		return parsed, nil
	}
	source.Text = c.request.Text
	return c.request.Formats.Parse(c.stored.Format(), source)
}

// matchLegacyText returns the version that Weir c8268af stored for the request. That release gave separate ids to some
// schemas that now match each other, and each must keep its own.
func (c *candidate) matchLegacyText(versions []*Version) *Version {
	matcher, ok := c.parsed.(schema.Matcher)
	if !ok {
		return nil
	}
	text := matcher.LegacyText(c.request.Normalize)
	for _, v := range versions {
		if text != "" && v.Text == text && c.hasReferencesOf(v) {
			return v
		}
	}
	return nil
}

// findTwin returns a version of any subject in the context that differs from the candidate only in its layout, or nil.
func (c *candidate) findTwin(context string) *Version {
	matcher, ok := c.parsed.(schema.Matcher)
	if !ok {
		return nil
	}
	var similar []*Version
	var previousID int32
	for v := range c.state.byID.named(context) {
		if v.ID == previousID { // the first version of an id is the one that is served
			continue
		}
		previousID = v.ID
		d := c.stored
		d.Text = v.Text
		if v.equal(d) && matcher.MayMatch(v.Text) {
			similar = append(similar, v)
		}
	}
	if len(similar) == 0 {
		return nil
	}
	if v := c.matchLegacyText(similar); v != nil {
		return v
	}
	const maxParsed = 200 // other writes wait meanwhile, and a missed twin only costs an id
	return c.matchParsed(similar[max(0, len(similar)-maxParsed):])
}

// matchGenerated is match for a lookup. Generated code does not keep the order of a file's declarations, and
// serializers differ in whether they register built-in imports.
func (c *candidate) matchGenerated(versions []*Version) *Version {
	if c.parseErr == nil {
		// A reference may have the name of a built-in import, and other contents.
		want := NewFingerprint(c.parsed).imported
		versions = slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool {
			source, err := c.state.Source(v)
			return err != nil || c.request.Formats.Fingerprint(v.Format(), source).imported != want
		})
	}
	c.request.Normalize, c.ignoresBuiltIns = true, true
	return c.match(versions)
}

func isBuiltIn(r Reference) bool {
	return strings.HasPrefix(r.Name, "google/protobuf/") || strings.HasPrefix(r.Name, "google/type/") ||
		strings.HasPrefix(r.Name, "confluent/")
}
