package policy

// MayTrimDespiteProtection reports whether MayTrim can hold for a topic that Explain calls protected. It is for
// clients, which have no image.
func MayTrimDespiteProtection(topic string) bool { return isRepartition(topic) }
