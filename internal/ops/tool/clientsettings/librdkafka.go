package clientsettings

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/ops/cli"
)

type setting struct{ Key, Value string }

// fetchWaitMillis is short because librdkafka wants a socket timeout of at least a second more.
const fetchWaitMillis = 100

// LibrdkafkaCommon returns the settings that producers and consumers share, except the authority.
func (s settings) LibrdkafkaCommon() []setting {
	common := []setting{{"bootstrap.servers", strings.Join(s.Servers, ",")}, {"security.protocol", s.Protocol}}
	if s.User != "" {
		common = append(common,
			setting{"sasl.mechanism", s.Mechanism}, setting{"sasl.username", s.User},
			setting{"sasl.password", s.Password})
	}
	return append(common,
		setting{"socket.timeout.ms", strconv.FormatInt(s.Timeout.Milliseconds()+fetchWaitMillis, 10)},
		setting{"socket.connection.setup.timeout.ms", s.Millis(1)},
		setting{"topic.metadata.refresh.interval.ms", s.Millis(0.5)},
		// This is the default, which librdkafka would otherwise lower to three refresh intervals.
		setting{"metadata.max.age.ms", "900000"})
}

// LibrdkafkaProducer returns the settings that only producers read.
func (settings) LibrdkafkaProducer() []setting {
	return []setting{{"acks", "all"}, {"enable.idempotence", "true"}}
}

// LibrdkafkaConsumer returns the settings that only consumers read.
func (settings) LibrdkafkaConsumer() []setting {
	return []setting{{"fetch.wait.max.ms", strconv.Itoa(fetchWaitMillis)}}
}

// cSpace is what C's isspace accepts.
const cSpace = " \t\n\v\f\r"

// maxKcatLine is the longest line that kcat reads in one piece.
const maxKcatLine = 510

// formatLibrdkafka writes the lines that kcat -F reads. They have no escapes, so it refuses what kcat would change.
func (s settings) formatLibrdkafka() (string, error) {
	all := slices.Concat(s.LibrdkafkaCommon(), s.LibrdkafkaProducer(), s.LibrdkafkaConsumer())
	if s.AuthorityFile != "" {
		all = append(all, setting{"ssl.ca.location", s.AuthorityFile})
	}
	var text strings.Builder
	text.WriteString("# " + s.Heading() + "\n")
	for _, one := range all {
		line, value := one.Key+"="+one.Value, one.Value
		if len(line) > maxKcatLine || strings.Trim(value, cSpace) != value || strings.Contains(value, "\n") ||
			strings.Contains(value, `\:`) || strings.Contains(value, `\=`) {
			return "", cli.Failf(`kcat would misread %s: its file takes no value that ends with a space, `+
				`has \: or \=, or makes a line of over %d bytes`, one.Key, maxKcatLine)
		}
		text.WriteString(line + "\n")
	}
	for _, line := range s.DescribeRegistry() {
		text.WriteString("# " + line + "\n")
	}
	return text.String(), nil
}

// DescribeRegistry returns the lines of a comment, for a library that has no registry client.
func (s settings) DescribeRegistry() []string {
	if s.Registry == nil {
		return nil
	}
	return append([]string{
		"This library has no client for the schema registry. Give yours the same login and authority, if any,",
		"a timeout of " + s.RegistrySeconds() + " s, and these addresses:",
	}, s.Registry...)
}
