package controller

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

func isProtectionOp(op configOp) bool { return policy.IsKey(op.key) }

// changesCoverage is false for what brokers store or remove by themselves.
func changesCoverage(op configOp) bool { return op.key != policy.EmptyRegistryKey }

// alterProtections returns the records that set and remove protections and exemptions.
func alterProtections(img *image.Image, ops []configOp) ([]records.Versioned, *Error) {
	recs := endExemptions(img, ops)
	for _, op := range ops {
		changed, err := alterProtection(img, op)
		if err != nil {
			return nil, err
		}
		recs = append(recs, changed...)
	}
	if len(recs) == 0 || !slices.ContainsFunc(ops, changesCoverage) {
		return recs, nil
	}
	d := image.NewDelta(img)
	replay(d, nil, recs)
	after := d.Image()
	if count := countProtections(after); count > policy.MaxProtections && count > countProtections(img) {
		return nil, refuse(kerr.PolicyViolation,
			"A cluster can have %d protections; protect prefixes instead of names.", policy.MaxProtections)
	}
	for key, value := range sorted.All(after.Protections()) {
		// The next change removes what does not fit. Exemptions come first, and a floor only keeps records longer.
		if !policy.IsObsolete(after, key, value) {
			continue
		}
		successors := policy.ListSuccessors(after, key)
		if len(recs)+len(successors) >= maxRecordsPerRequest {
			break
		}
		for _, f := range successors {
			recs = append(recs, protectionRecord(f.Key(), &f.Value))
		}
		recs = append(recs, protectionRecord(key, nil))
	}
	return recs, nil
}

// endExemptions removes those under the prefixes that are being protected, even if they already were.
func endExemptions(img *image.Image, ops []configOp) []records.Versioned {
	ended := map[string]bool{}
	var recs []records.Versioned
	for _, op := range ops {
		p, _ := policy.ParseKey(op.key)
		if op.kind != opSet || !p.IsPrefix {
			continue
		}
		first := policy.ExemptionKey(p.Name)
		for key := range sorted.From(img.Protections(), first) {
			if !strings.HasPrefix(key, first) {
				break
			}
			if !ended[key] {
				recs = append(recs, protectionRecord(key, nil))
			}
			ended[key] = true
		}
	}
	return recs
}

// alterProtection returns at most one record.
func alterProtection(img *image.Image, op configOp) ([]records.Versioned, *Error) {
	_, stored := img.Protections().Get(op.key)
	_, wellFormed := policy.ParseKey(op.key)
	_, isExemption := policy.ParseExemptionKey(op.key)
	const maxMarkLength = 64
	switch {
	case !isProtectionOp(op):
		return nil, refuse(kerr.InvalidRequest, "Protections cannot be changed together with other configs.")
	case op.kind == opDelete && !stored:
		return nil, nil
	case op.kind == opDelete:
		op.value = nil
	case op.kind == opSet && op.key == policy.EmptyRegistryKey && len(*op.value) <= maxMarkLength:
	case op.kind == opSet && isExemption:
		if !policy.IsExemptionValid(img, op.key, *op.value) {
			return nil, refuse(kerr.InvalidRequest, "%.300q must name an existing topic, and be set to its id.", op.key)
		}
	case op.kind != opSet || !wellFormed || *op.value != policy.On:
		return nil, refuse(kerr.InvalidConfig,
			"%.300q must name a valid topic or prefix, and be set to %s or deleted.", op.key, policy.On)
	case stored:
		return nil, nil
	}
	return []records.Versioned{protectionRecord(op.key, op.value)}, nil
}

func protectionRecord(key string, value *string) records.Versioned {
	return image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, value)
}

// countProtections leaves out exemptions and floors, which the number of topics bounds.
func countProtections(img *image.Image) int {
	count := 0
	for key := range sorted.All(img.Protections()) {
		if _, isProtection := policy.ParseKey(key); isProtection {
			count++
		}
	}
	return count
}
