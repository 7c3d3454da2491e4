package adopt

import (
	"strings"

	"weir/internal/common/config"
)

// CheckEncoding reports the keys that Apache Kafka reads differently, because it takes every properties file for ISO 8859-1.
// A password or principal with other bytes than ASCII would no longer match.
func (r *Report) CheckEncoding(in config.Input) {
	ours, err := config.Properties(in.Name, string(in.Text))
	if err != nil {
		return // AddSettings reports it
	}
	var text strings.Builder
	for _, b := range in.Text {
		text.WriteRune(rune(b))
	}
	kafkas, err := config.Properties(in.Name, text.String())
	if err != nil {
		r.Skip("how Apache Kafka reads " + in.Name)
		return
	}
	var keys []string
	for key, value := range ours {
		_, _, known := config.BaseKey(key) // another key may be a piece of a secret
		if theirs, set := kafkas[key]; (!set || theirs != value) && (known || securityKeys[key]) {
			keys = append(keys, key)
		}
	}
	if len(keys) > 0 {
		r.add(Risk, "settings that Apache Kafka reads differently", `%s: Kafka reads the file as ISO 8859-1, Weir as Unicode. `+
			`Remove a byte order mark; to keep Kafka's value, write each byte above 127 as \u00XX`, abbreviate(keys))
	}
}

// securityKeys are read by the authorizer and are not among the broker's keys.
var securityKeys = map[string]bool{"super.users": true, "allow.everyone.if.no.acl.found": true}
