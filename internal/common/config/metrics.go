package config

// KeyMetricsAnonymous opens all of the metrics port on a node with logins or an authorizer.
const KeyMetricsAnonymous = "weir.metrics.anonymous.enable"
