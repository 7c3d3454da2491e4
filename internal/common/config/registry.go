package config

import "weir/internal/common/base/meaning"

// Names of the schema registry.
const (
	KeyRegistryListener = "weir.registry.listener"
	// RegistryURLReport is the name under which DescribeConfigs returns a broker's registry URL, or "" if it has none.
	RegistryURLReport = meaning.ReportRegistryURL
	// RegistryServerReport is the DescribeConfigs key for the Server header that identifies a broker's registry.
	RegistryServerReport = meaning.ReportRegistryServer
	RegistryTopic        = "_schemas"
)

// Registry reports whether weir.registry.listener is set.
func (s *Static) Registry() bool { return s.String(KeyRegistryListener) != "" }

// RegistryListener returns nil if weir.registry.listener is not set. An empty host is every interface.
func (s *Static) RegistryListener() (*HostPort, error) {
	text := s.String(KeyRegistryListener)
	if text == "" {
		return nil, nil
	}
	address, ok := parseBindAddress(text)
	if !ok {
		return nil, s.errorAt(KeyRegistryListener, "not of the form host:port; example: "+KeyRegistryListener+"=127.0.0.1:8081")
	}
	return &address, nil
}
