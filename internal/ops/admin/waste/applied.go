package waste

import (
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
)

// QuotaIndex finds the quotas that brokers apply to a client.
type QuotaIndex map[string]*limits

// NewQuotaIndex indexes all quotas of a cluster.
func NewQuotaIndex(quotas []admin.Quota) QuotaIndex {
	index := QuotaIndex{}
	for _, key := range admin.ClientQuotaKeys {
		index[key] = newLimits(quotas, key)
	}
	return index
}

// FindForClient returns a client's limits by key.
func (index QuotaIndex) FindForClient(c traffic.Client) map[string]float64 {
	found := map[string]float64{}
	for key, l := range index {
		if limit, isLimited := l.findClientLimit(c); isLimited {
			found[key] = limit
		}
	}
	return found
}

// FindForAddress returns the limits of an IP address by key.
func (index QuotaIndex) FindForAddress(address string) map[string]float64 {
	limit, isLimited := index[RequestKey].findAddressLimit(address)
	if !isLimited {
		return nil
	}
	return map[string]float64{ConnectionKey: limit}
}
