package registry

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"
)

// digest identifies a canonical definition, apart from its type. Without metadata and rules it equals standardGUID.
func (d Definition) digest() string {
	return hashGUID(append(append(d.textAndReferences(), d.Metadata...), d.RuleSet...))
}

func (d Definition) textAndReferences() []byte {
	input := []byte(d.Text)
	for _, r := range d.References {
		input = binary.BigEndian.AppendUint32(append(input, r.Name+r.Subject...), uint32(r.Version))
	}
	return input
}

// standardGUID returns the GUID that Confluent's registry computes, and does not store. It hashes bare strings.
// Empty metadata or rules differ from none, so canonicalize can change the result.
func (d Definition) standardGUID() string {
	input := d.textAndReferences()
	if !isAbsent(d.Metadata) {
		input = append(append(input, 1), flattenMetadata(d.Metadata)...)
	}
	if !isAbsent(d.RuleSet) {
		input = append(append(input, 1), flattenRules(d.RuleSet)...)
	}
	return hashGUID(input)
}

func flattenMetadata(raw json.RawMessage) string {
	var metadata struct {
		Tags       map[string][]string
		Properties map[string]string
		Sensitive  []string
	}
	if json.Unmarshal(raw, &metadata) != nil {
		return string(raw) // it has no standard form
	}
	tags := map[string]string{}
	for path, set := range metadata.Tags {
		tags[path] = flattenSet(set)
	}
	return flattenMap(tags) + flattenMap(metadata.Properties) + flattenSet(metadata.Sensitive)
}

func flattenRules(raw json.RawMessage) string {
	var set struct {
		MigrationRules, DomainRules, EncodingRules []struct {
			Name, Doc, Kind, Mode, Type, Expr, OnSuccess, OnFailure string

			Tags     []string
			Params   map[string]string
			Disabled bool
		}
		EnableAt, EnableOnlyAt string // one field, whose name depends on the release
	}
	if json.Unmarshal(raw, &set) != nil {
		return string(raw) // it has no standard form
	}
	var parts []string
	for _, r := range slices.Concat(set.MigrationRules, set.DomainRules, set.EncodingRules) {
		parts = append(parts, r.Name, r.Doc, cmp.Or(r.Kind, defaultRuleKind), cmp.Or(r.Mode, defaultRuleMode), r.Type,
			flattenSet(r.Tags), flattenMap(r.Params), r.Expr, r.OnSuccess, r.OnFailure)
		if r.Disabled {
			parts = append(parts, "\x01")
		}
	}
	return strings.Join(parts, "") + cmp.Or(set.EnableAt, set.EnableOnlyAt)
}

func flattenSet(set []string) string {
	slices.SortFunc(set, compareAsJava)
	return strings.Join(slices.Compact(set), "")
}

func flattenMap(entries map[string]string) string {
	var out strings.Builder
	for _, key := range slices.SortedFunc(maps.Keys(entries), compareAsJava) {
		out.WriteString(key + entries[key])
	}
	return out.String()
}

func compareAsJava(a, b string) int {
	return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
}

func hashGUID(input []byte) string {
	sum := md5.Sum(input)
	return formatGUID(sum[:])
}

// formatGUID returns "" unless it gets 16 bytes.
func formatGUID(sum []byte) string {
	if len(sum) != md5.Size {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:])
}

// parseGUID reverses formatGUID, or returns nil.
func parseGUID(guid string) []byte {
	sum, err := hex.DecodeString(strings.ReplaceAll(guid, "-", ""))
	if err != nil || formatGUID(sum) != guid {
		return nil
	}
	return sum
}

// chooseGUID returns guid, unless another schema has it. That happens with the same text in another format, with
// references that lead elsewhere from another context, and with a collision of MD5.
func (s *State) chooseGUID(v *Version, guid string) string {
	for !s.mayHaveGUID(v, guid) {
		guid = hashGUID([]byte(guid))
	}
	return guid
}

func (s *State) mayHaveGUID(v *Version, guid string) bool {
	for holder := range s.WithGUID(guid) {
		return holder.equal(v.Definition) && (len(v.References) == 0 || holder.Subject.Context == v.Subject.Context)
	}
	return true
}
