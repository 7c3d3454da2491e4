package testnode

import "regexp"

const kafkasFlushInterval = "9223372036854775807"

// flushDefaults match Weir's default of the flush interval in descriptions. The value stands between their two groups.
var flushDefaults = []*regexp.Regexp{
	regexp.MustCompile(`(flush\.(?:interval\.)?messages" Value=")1("[^\n]* Source=5\b|" Source=5\b)`),
	regexp.MustCompile(`(messages=)1( sensitive=false synonyms=\{DEFAULT_CONFIG:log\.flush\.interval\.messages=)`),
	regexp.MustCompile(`( )1( \(DEFAULT_CONFIG, type 5\) DEFAULT_CONFIG:log\.flush\.interval\.messages=)`),
	regexp.MustCompile(`(DEFAULT_CONFIG:log\.flush\.interval\.messages=)1(\b)`),
}

// ShowKafkasFlushDefault rewrites that default, so that Weir's output can be compared with Apache Kafka's.
func ShowKafkasFlushDefault(output string) string {
	for _, pattern := range flushDefaults {
		output = pattern.ReplaceAllString(output, "${1}"+kafkasFlushInterval+"${2}")
	}
	return output
}
