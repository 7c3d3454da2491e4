package tlsconfig

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

const (
	javaTruststore = "javax.net.ssl.trustStore"
	javaKeystore   = "javax.net.ssl.keyStore"
	javaRevocation = "com.sun.net.ssl.checkRevocation"

	// originSuffix marks the entry of settings that names the Java property from which a store's location was taken.
	originSuffix = " origin"
)

// useJavaStore takes a store from Java's system properties, unless the settings have one in locationKey or inlineKey.
func (s settings) useJavaStore(properties map[string]string, property, locationKey, inlineKey string) {
	if properties[property] == "" || s[locationKey] != "" || s[inlineKey] != "" {
		return
	}
	prefix := strings.TrimSuffix(locationKey, "location")
	s[locationKey], s[locationKey+originSuffix] = properties[property], "-D"+property
	s[prefix+"type"], s[prefix+"password"] = properties[property+"Type"], properties[property+"Password"]
}

// verifiesPeers reports whether Java's properties about trust matter to a listener. They are set for a whole machine or image, so
// they must not stop a listener that has no use for them.
func (o Options) verifiesPeers(s map[string]string) bool {
	clientAuth := strings.TrimSpace(s[keyClientAuth])
	return !o.ClientsOnly || clientAuth != "" && !strings.EqualFold(clientAuth, "none")
}

func (o Options) selectSettings(all map[string]string) settings {
	if !o.verifiesPeers(all) {
		return Environment{}.selectSettings(all)
	}
	return o.Environment.selectSettings(all)
}

// checkJavaProperties returns the properties that would change Java's TLS and have no effect here. The error is for those
// with which Java would refuse a peer that Weir accepts.
func checkJavaProperties(properties map[string]string) (ignored []string, err error) {
	families := []string{
		"javax.net.ssl.", "jdk.tls.", "jdk.certpath.", "jsse.", "https.", "ocsp.", "com.sun.net.ssl.", "com.sun.security.enable",
		"sun.security.ssl.", "java.security.properties",
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		store := strings.TrimSuffix(strings.TrimSuffix(name, "Type"), "Password")
		if store != javaTruststore && store != javaKeystore && slices.ContainsFunc(families, func(f string) bool { return strings.HasPrefix(name, f) }) {
			ignored = append(ignored, name)
		}
	}
	if strings.EqualFold(properties[javaRevocation], "true") {
		err = errors.New("-D" + javaRevocation + "=true: Weir does not check revocation, and would accept revoked certificates; " +
			"remove the property to go on without the check")
	}
	return ignored, err
}
