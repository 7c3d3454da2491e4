package registry

// HealthKey is the name under which DescribeConfigs returns a broker's Health.
const HealthKey = "weir.registry.health"

// Health is what a broker's registry reports to the doctor. It is zero on a broker without one.
type Health struct {
	Problem    string `json:"problem,omitempty"`
	Unreadable int    `json:"unreadable,omitempty"` // records of the topic
}
