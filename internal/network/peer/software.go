package peer

// IsOwnSoftware reports whether a client has introduced itself in ApiVersions as this package does.
func IsOwnSoftware(name, version string) bool {
	return name == softwareName && version == softwareVersion
}
