package registry

import "weir/internal/common/base/meaning"

// HealthKey is the name under which DescribeConfigs returns a broker's Health.
const HealthKey meaning.Report[Health] = meaning.ReportRegistryHealth

// Health is what a broker's registry reports to the doctor. It is zero on a broker without one.
type Health struct {
	Problem    string `json:"problem,omitempty"`
	Unreadable int    `json:"unreadable,omitempty"` // records of the topic

	Unparsed  Sample `json:"unparsed,omitzero"`   // versions that are not deleted and do not parse
	Unchecked int    `json:"unchecked,omitempty"` // versions that there was no time to parse yet
	Importing Sample `json:"importing,omitzero"`  // subjects and contexts in mode IMPORT
}

const maxSampleNames = 50

// Sample counts things, and names the first that the caller may see.
type Sample struct {
	Count int      `json:"count"`
	Names []string `json:"names,omitempty"`
}

// Add counts one more.
func (s *Sample) Add(name string, visible bool) {
	s.Count++
	if visible && len(s.Names) < maxSampleNames {
		s.Names = append(s.Names, name)
	}
}
