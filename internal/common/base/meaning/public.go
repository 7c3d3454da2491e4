package meaning

// ArePublic reports whether any client may ask a broker for these keys. An empty list means all keys.
func ArePublic(keys []string) bool {
	for _, key := range keys {
		switch key {
		case ReportRegistryURL, ReportRegistryServer, ReportPrincipal, ReportGroups, ReportOperations, ReportSuperUser,
			ReportCoordinators:
		default:
			return false
		}
	}
	return len(keys) > 0
}
