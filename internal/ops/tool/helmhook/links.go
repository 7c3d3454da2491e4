package helmhook

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weir/internal/common/config"
)

const controllerListener = "CONTROLLER"

// settings returns the text of a pod's key. Package config cannot load another pod's settings, as their secrets may be missing here.
type settings func(key string) string

func parseSettings(text string, getenv func(string) string) (settings, error) {
	file, err := config.Properties("settings", text)
	variable, reference := strings.NewReplacer(".", "_", "_", "__", "-", "___"), regexp.MustCompile(`\$\{env:(\w+)\}`)
	return func(key string) string {
		value := cmp.Or(getenv("KAFKA_"+strings.ToUpper(variable.Replace(key))), file[key])
		value = reference.ReplaceAllStringFunc(value, func(r string) string { return getenv(reference.FindStringSubmatch(r)[1]) })
		return strings.ToUpper(strings.Join(strings.Fields(value), ""))
	}, err
}

// link is how a node connects to others.
type link struct{ listener, protocol, mechanism string }

func (l link) String() string {
	return strings.TrimSpace(l.protocol+" "+l.mechanism) + " on the listener " + l.listener
}

func (s settings) links() []link {
	brokers := cmp.Or(s("inter.broker.listener.name"), s("security.inter.broker.protocol"), "PLAINTEXT")
	return []link{s.link(controllerListener, "sasl.mechanism.controller.protocol"), s.link(brokers, "sasl.mechanism.inter.broker.protocol")}
}

func (s settings) link(listener, mechanismKey string) link {
	l := link{listener: listener, protocol: s.protocol(listener)}
	if strings.HasPrefix(l.protocol, "SASL") {
		l.mechanism = cmp.Or(s(mechanismKey), "GSSAPI")
	}
	return l
}

// entry returns what follows a listener's name in a list, or "".
func (s settings) entry(key, listener string) string {
	for entry := range strings.SplitSeq(s(key), ",") {
		if rest, found := strings.CutPrefix(entry, listener+":"); found {
			return rest
		}
	}
	return ""
}

// protocol returns "" for a listener that the pod lacks.
func (s settings) protocol(listener string) string {
	mapped := s.entry("listener.security.protocol.map", listener)
	switch {
	case listener == controllerListener:
		return cmp.Or(mapped, "PLAINTEXT")
	case s.entry("listeners", listener) == "":
		return ""
	}
	return cmp.Or(mapped, listener)
}

func (s settings) accepts(l link) bool {
	enabled := cmp.Or(s("listener.name."+strings.ToLower(l.listener)+".sasl.enabled.mechanisms"), s("sasl.enabled.mechanisms"), "GSSAPI")
	return s.protocol(l.listener) == l.protocol && (l.mechanism == "" || slices.Contains(strings.Split(enabled, ","), l.mechanism))
}

// checkLinks returns why a running pod and a new one could not connect to each other.
func checkLinks(pod string, running, next settings) error {
	for _, l := range next.links() {
		if !running.accepts(l) {
			return fmt.Errorf("new pods would use %s, which %s does not accept", l, pod)
		}
	}
	for _, l := range running.links() {
		if !next.accepts(l) {
			return fmt.Errorf("%s uses %s, which new pods would not accept", pod, l)
		}
	}
	return nil
}
