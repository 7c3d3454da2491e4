package adopt

import (
	"testing"

	"weir/internal/common/config"
)

func TestCheckEncoding(t *testing.T) {
	const risk = "risk: settings that Apache Kafka reads differently: "
	for text, want := range map[string][]string{
		"# café\nnode.id=1\nbroker.rack=caf\\u00e9":                       nil,
		"broker.rack=caf\xe9":                                             nil,
		"\ufeff# comment\nnode.id=1":                                      nil,
		"\ufeffnode.id=1\nbroker.rack=a":                                  {risk + "node.id: "},
		"super.users=User:Müller\nssl.key.password=é\npiece.of.secret=é":  {risk + "ssl.key.password, super.users: "},
		"listener.name.a.plain.sasl.jaas.config=M required user_a=\"é\";": {risk + "listener.name.a.plain.sasl.jaas.config: "},
	} {
		var r Report
		r.CheckEncoding(config.Input{Name: "f", Text: []byte(text)})
		requireFindings(t, &r, want...)
	}
}
