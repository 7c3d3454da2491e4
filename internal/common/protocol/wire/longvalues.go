package wire

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// appendLongValues encodes a flexible DescribeConfigs response whose values may exceed MaxString, which kmsg refuses.
// Only reports are that long, and only Weir's tools ask for them. It returns nil if another string is too long.
func appendLongValues(dst []byte, r *kmsg.DescribeConfigsResponse) []byte {
	const noTags = 0
	fits := true
	appendString := func(s *string) {
		fits = fits && (s == nil || len(*s) <= MaxString)
		dst = kbin.AppendCompactNullableString(dst, s)
	}
	appendValue := func(s *string) {
		if s == nil {
			appendString(nil)
			return
		}
		dst = kbin.AppendCompactBytes(dst, []byte(*s)) // the same encoding, without the limit
	}

	dst = kbin.AppendInt32(dst, r.ThrottleMillis)
	dst = kbin.AppendCompactArrayLen(dst, len(r.Resources))
	for _, resource := range r.Resources {
		dst = kbin.AppendInt16(dst, resource.ErrorCode)
		appendString(resource.ErrorMessage)
		dst = append(dst, byte(resource.ResourceType))
		appendString(&resource.ResourceName)
		dst = kbin.AppendCompactArrayLen(dst, len(resource.Configs))
		for _, entry := range resource.Configs {
			appendString(&entry.Name)
			appendValue(entry.Value)
			dst = kbin.AppendBool(dst, entry.ReadOnly)
			dst = append(dst, byte(entry.Source))
			dst = kbin.AppendBool(dst, entry.IsSensitive)
			dst = kbin.AppendCompactArrayLen(dst, len(entry.ConfigSynonyms))
			for _, synonym := range entry.ConfigSynonyms {
				appendString(&synonym.Name)
				appendString(synonym.Value)
				dst = append(dst, byte(synonym.Source), noTags)
			}
			dst = append(dst, byte(entry.ConfigType))
			appendString(entry.Documentation)
			dst = append(dst, noTags)
		}
		dst = append(dst, noTags)
	}
	if !fits {
		return nil
	}
	return append(dst, noTags)
}
