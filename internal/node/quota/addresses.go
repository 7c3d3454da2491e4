package quota

import "net/netip"

// Addresses holds the configured connection rates. The zero value has none. It may be read concurrently once it is filled.
type Addresses struct {
	named      map[netip.Addr]float64
	fallback   float64
	hasDefault bool
}

// Set adds the limit of one address.
func (a *Addresses) Set(addr netip.Addr, perSecond float64) {
	if a.named == nil {
		a.named = map[netip.Addr]float64{}
	}
	a.named[canonical(addr)] = perSecond
}

// SetDefault sets the limit of each address that has none of its own.
func (a *Addresses) SetDefault(perSecond float64) { a.fallback, a.hasDefault = perSecond, true }

// Find returns the limit of an address.
func (a *Addresses) Find(addr netip.Addr) (perSecond float64, limited bool) {
	if limit, ok := a.named[canonical(addr)]; ok {
		return limit, true
	}
	return a.fallback, a.hasDefault
}

func canonical(addr netip.Addr) netip.Addr { return addr.Unmap().WithZone("") }
