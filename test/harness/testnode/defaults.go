package testnode

import "regexp"

// isolationDefaults match Weir's default of share.isolation.level. The value stands between their two groups.
var isolationDefaults = []*regexp.Regexp{
	regexp.MustCompile(`(share\.isolation\.level" Value=")read_committed("[^\n]* Source=5\b|" Source=5\b)`),
	regexp.MustCompile(`(level=)read_committed( sensitive=false synonyms=\{DEFAULT_CONFIG:share\.isolation\.level=)`),
	regexp.MustCompile(`( )read_committed( \(DEFAULT_CONFIG, type 2\) DEFAULT_CONFIG:share\.isolation\.level=)`),
	regexp.MustCompile(`(DEFAULT_CONFIG:share\.isolation\.level=)read_committed(\b)`),
}

// offsetsDefaults match the default of offsets.retention.minutes.
var offsetsDefaults = []*regexp.Regexp{
	regexp.MustCompile(`(offsets\.retention\.minutes" Value=")2147483646("[^\n]* Source=5\b|" Source=5\b)`),
	regexp.MustCompile(`(minutes=)2147483646( sensitive=false synonyms=\{DEFAULT_CONFIG:offsets\.retention\.)`),
	regexp.MustCompile(`(DEFAULT_CONFIG:offsets\.retention\.minutes=)2147483646(\b)`),
}

// ShowKafkasDefaults rewrites those defaults, so that Weir's output can be compared with Apache Kafka's.
func ShowKafkasDefaults(output string) string {
	for _, pattern := range isolationDefaults {
		output = pattern.ReplaceAllString(output, "${1}read_uncommitted${2}")
	}
	for _, pattern := range offsetsDefaults {
		output = pattern.ReplaceAllString(output, "${1}10080${2}")
	}
	return output
}
