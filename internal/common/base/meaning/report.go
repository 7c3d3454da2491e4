package meaning

import (
	"encoding/json"
	"fmt"
)

// Report is the key of a report whose value is a T in JSON. The package that declares T also declares the key, so that
// the compiler holds the node and the tools to the same type.
type Report[T any] string

// Name returns the key as DescribeConfigs spells it.
func (r Report[T]) Name() string { return string(r) }

// IsIn reports whether the values of a resource have the report. Those from Apache Kafka never do.
func (r Report[T]) IsIn(values map[string]string) bool {
	_, isReported := values[r.Name()]
	return isReported
}

// Read decodes the report from the values of a resource. If they lack it, into stays as it is.
func (r Report[T]) Read(values map[string]string, into *T) error {
	if !r.IsIn(values) {
		return nil
	}
	if err := json.Unmarshal([]byte(values[r.Name()]), into); err != nil {
		return fmt.Errorf("%s: %w", r, err)
	}
	return nil
}
