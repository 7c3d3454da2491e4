package controller

import (
	"fmt"
	"iter"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// WithFormerSettings adds to the records of a step the former values of the cleanup settings that they remove. They
// become visible together, so no replica ever follows the defaults alone. It also removes those of deleted topics.
func (c *Core) WithFormerSettings(img *image.Image, recs []records.Versioned) []records.Versioned {
	var resources []image.Resource
	changes := map[image.Resource]map[string]*string{}
	for r := range selectCleanupChanges(recs) {
		res := image.Resource{Type: r.ResourceType, Name: r.ResourceName}
		if changes[res] == nil {
			resources, changes[res] = append(resources, res), map[string]*string{}
		}
		changes[res][r.Name] = r.Value
	}
	defaults := func() policy.Defaults { return c.o.Config.Resolve(img.Configs(image.ResourceBroker, ""), nil) }
	for _, res := range resources {
		stored, ended := policy.PlanFormer(img, defaults, res, changes[res])
		for _, f := range ended {
			recs = append(recs, protectionRecord(f.Key(), nil))
		}
		for _, f := range stored {
			recs = append(recs, protectionRecord(f.Key(), &f.Value))
		}
	}
	return append(recs, forgetFormer(img, recs)...)
}

func forgetFormer(img *image.Image, recs []records.Versioned) (removals []records.Versioned) {
	for _, v := range recs {
		if r, isDeletion := v.Record.(*records.RemoveTopicRecord); isDeletion {
			for _, f := range policy.ListFormerOf(img, r.TopicID) {
				removals = append(removals, protectionRecord(f.Key(), nil))
			}
		}
	}
	return removals
}

// keepDefaults returns the record, if any, that must precede a broker's registration as next, or its end if next is
// nil, so that the change of files deletes no records that somebody wanted to keep.
func (c *Core) keepDefaults(img *image.Image, broker int32, next *image.Broker) []records.Versioned {
	stored, _ := img.Protections().Get(policy.KeptKey)
	switch kept := policy.PlanKept(img, c.o.Config.Resolve, broker, next); kept {
	case stored:
		return nil
	case "":
		return []records.Versioned{protectionRecord(policy.KeptKey, nil)}
	default:
		return []records.Versioned{protectionRecord(policy.KeptKey, &kept)}
	}
}

func selectCleanupChanges(recs []records.Versioned) iter.Seq[*records.ConfigRecord] {
	return func(yield func(*records.ConfigRecord) bool) {
		for _, v := range recs {
			r, ok := v.Record.(*records.ConfigRecord)
			if !ok || r.ResourceType != image.ResourceTopic && r.ResourceType != image.ResourceBroker {
				continue
			}
			if policy.IsCleanupKey(r.Name) && !yield(r) {
				return
			}
		}
	}
}

// ReviewSettings adds to a result a note for each cleanup setting that it removes, and a warning for each limit that
// keeps next to nothing.
func ReviewSettings(img *image.Image, result *Result) {
	for r := range selectCleanupChanges(result.Records) {
		old, had := img.Configs(r.ResourceType, r.ResourceName)[r.Name]
		if r.Value == nil && had {
			result.Notes = append(result.Notes, fmt.Sprintf("%s no longer has %s=%s", nameOwner(r), r.Name, old))
		}
		if r.Value == nil {
			continue
		}
		if text := config.ExplainTinyLimit(r.Name, *r.Value); text != "" {
			result.Warnings = append(result.Warnings, nameOwner(r)+": "+text)
		}
	}
}

func nameOwner(r *records.ConfigRecord) string {
	switch {
	case r.ResourceType == image.ResourceTopic:
		return "topic " + r.ResourceName
	case r.ResourceName != "":
		return "broker " + r.ResourceName
	}
	return "the cluster"
}
