package config

// KeyMetricsAnonymous opens all of the metrics port on a node with an authorizer.
const KeyMetricsAnonymous = "weir.metrics.anonymous.enable"

// MetricsNeedLogin reports whether the series that name topics, groups or clients need a login.
func (s *Static) MetricsNeedLogin() bool { return s.Authorizer() && !s.Bool(KeyMetricsAnonymous) }
