package testnode

import (
	"regexp"
	"slices"
)

// rewrite turns one way of showing Weir's default into Apache Kafka's.
type rewrite struct {
	weir  *regexp.Regexp
	kafka string
}

var defaultRewrites = slices.Concat(
	listRewrites("share.isolation.level", "read_committed", "read_uncommitted"),
	listRewrites("share.auto.offset.reset", "earliest", "latest"),
	listRewrites("offsets.retention.minutes", "2147483646", "10080"),
	deliveryLimitRewrites,
)

// listRewrites covers a default in the wire's transcripts, the tools' output and the tests of configs.
func listRewrites(key, weir, kafka string) (rewrites []rewrite) {
	key = regexp.QuoteMeta(key)
	for _, around := range [][2]string{
		{key + `" Value="`, `"[^\n]* Source=5\b|" Source=5\b`},
		{key + `=`, ` sensitive=false synonyms=\{DEFAULT_CONFIG:` + key + `=`},
		{` `, ` \(DEFAULT_CONFIG, type 2\) DEFAULT_CONFIG:` + key + `=`},
		{`DEFAULT_CONFIG:` + key + `=`, `\b`},
	} {
		pattern := regexp.MustCompile("(" + around[0] + ")" + weir + "(" + around[1] + ")")
		rewrites = append(rewrites, rewrite{pattern, "${1}" + kafka + "${2}"})
	}
	return rewrites
}

const (
	deliveryLimit        = `share\.delivery\.count\.limit`
	defaultDeliveryLimit = "DEFAULT_CONFIG:group.share.delivery.count.limit=5"
)

// deliveryLimitRewrites cover the delivery limit, which has no default in Weir, and so no synonym for one.
var deliveryLimitRewrites = []rewrite{
	{
		// The key after it shows whether the request has asked for synonyms.
		regexp.MustCompile(`( +)(Name="` + deliveryLimit + `" Value=null .*) ConfigSynonyms=null(.*)` +
			`(\n +-\n.*\n +ConfigSynonyms\n)`),
		"${1}${2}${3}\n${1}ConfigSynonyms\n${1} -\n${1}  " +
			`Name="group.share.delivery.count.limit" Value="5" Source=5${4}`,
	},
	{regexp.MustCompile(`(` + deliveryLimit + `" Value=)null`), `${1}"5"`},
	{
		regexp.MustCompile(`(` + deliveryLimit + `=)null( sensitive=false synonyms=\{)`),
		"${1}5${2}" + defaultDeliveryLimit,
	},
	{
		regexp.MustCompile(`(GROUP_CONFIG:` + deliveryLimit + `=\d+)(\n  delete [^\n]*\n +)null( [^\n]*)`),
		"${1} " + defaultDeliveryLimit + "${2}5${3} " + defaultDeliveryLimit,
	},
}

// ShowKafkasDefaults rewrites the defaults that differ, so that Weir's output can be compared with Apache Kafka's.
func ShowKafkasDefaults(output string) string {
	for _, r := range defaultRewrites {
		output = r.weir.ReplaceAllString(output, r.kafka)
	}
	return output
}
