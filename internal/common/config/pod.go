package config

import (
	"slices"
	"time"
)

// podAddressWait outlasts a DNS cache of 30 s, and a connection attempt that began just before the entry expired.
const podAddressWait = 45 * time.Second

// IsPod reports whether the node runs on Kubernetes and serves other pods. Its IP address then goes silent when it exits.
func (s *Static) IsPod() bool {
	lookup := s.providers.host.LookupEnv
	if lookup == nil {
		return false
	}
	if _, set := lookup("KUBERNETES_SERVICE_HOST"); !set {
		return false
	}
	n, err := s.Node()
	if err != nil { // the start reports it
		return false
	}
	advertised := n.Advertised
	if !n.Broker {
		advertised = n.ControllerAddresses
	}
	return slices.ContainsFunc(advertised, func(l Listener) bool { return !IsLoopback(l.Host) })
}

// AddressWait returns for how long after a broker's start others may still connect to its previous IP address.
func (s *Static) AddressWait() time.Duration {
	if wait := s.Millis("weir.address.change.wait.ms"); wait >= 0 {
		return wait
	}
	return s.DNSWait()
}

// DNSWait returns for how long after a broker's start DNS caches may lack its name, or have it wrong.
func (s *Static) DNSWait() time.Duration {
	if s.IsPod() {
		return podAddressWait
	}
	return 0
}
