package config

// The keys for clusters that survive the loss of a site. Package mirror has those that store links and mirror topics.
const (
	KeyMinRacks             = "weir.min.insync.racks"
	KeyMinRacksStrict       = "weir.min.insync.racks.strict"
	KeyMirrorCredentialsDir = "weir.mirror.credentials.dir"
)
