package config

import "strings"

// The last two keys belong to the authorizer and are not in the table: DescribeConfigs hides their values, as Kafka does.
const (
	keyAuthorizer   = "authorizer.class.name"
	keySuperUsers   = "super.users"
	keyAllowIfNoACL = "allow.everyone.if.no.acl.found"
)

const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// CurrentAuthorizer returns today's class for one of Kafka's ZooKeeper authorizers, and any other class as it is.
func CurrentAuthorizer(class string) string {
	switch strings.TrimSpace(class) {
	case "kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer":
		return standardAuthorizer
	}
	return class
}

// translateAuthorizer lets a broker with zookeeper.connect keep the class that its file has always named.
func (l *loader) translateAuthorizer() {
	if s, set := l.settings[keyAuthorizer]; set && joins(l.settings) {
		s.value = CurrentAuthorizer(s.value)
		l.settings[keyAuthorizer] = s
	}
}

func isAuthorizerKey(key string) bool { return key == keySuperUsers || key == keyAllowIfNoACL }

// Authorizer reports whether ACLs are enforced.
func (s *Static) Authorizer() bool { return s.String(keyAuthorizer) != "" }

// SuperUsers returns the principals that may do everything, each as TYPE:NAME.
func (s *Static) SuperUsers() []string { return splitSuperUsers(s.settings[keySuperUsers].value) }

// AllowIfNoACL reports whether everyone may use a resource that no ACL names.
func (s *Static) AllowIfNoACL() bool {
	return strings.EqualFold(strings.TrimSpace(s.settings[keyAllowIfNoACL].value), "true")
}

// splitSuperUsers splits at semicolons, because the name in a certificate contains commas.
func splitSuperUsers(text string) (users []string) {
	for user := range strings.SplitSeq(text, ";") {
		if user = strings.TrimSpace(user); user != "" {
			users = append(users, user)
		}
	}
	return users
}

func (l *loader) checkAuthorizerKey(s setting) error {
	if strings.TrimSpace(l.settings[keyAuthorizer].value) == "" {
		l.ignore(s, "%s has no effect without %s: every client may do everything", s.key, keyAuthorizer)
		return nil
	}
	if s.key == keyAllowIfNoACL {
		if v := strings.ToLower(strings.TrimSpace(s.value)); v != "true" && v != "false" {
			l.warn(s, "%s is neither true nor false; it counts as false", s.key)
		}
		return nil
	}
	for _, user := range splitSuperUsers(s.value) {
		if !strings.Contains(user, ":") && !l.offline {
			e := s.refuse("an entry is not of the form TYPE:NAME")
			e.Example = "User:admin;User:CN=node1,O=Example"
			return e
		}
		if strings.Contains(user, ",User:") || strings.Contains(user, ", User:") {
			l.warn(s, "%s separates its entries with semicolons; an entry with commas counts as one name", s.key)
		}
		if !strings.HasPrefix(user, "User:") || strings.HasPrefix(user, "User: ") {
			l.warn(s, "%s: the entry %s matches no client; write User:NAME, without quotes or a space", s.key, user)
		}
	}
	return nil
}

// KeyGroupsClaim is the setting without which ACLs for groups match nobody.
const KeyGroupsClaim = "weir.sasl.oauthbearer.groups.claim.name"

// HasGroupsClaim reports whether some listener takes groups from OAuth tokens.
func (s *Static) HasGroupsClaim() bool {
	for key, setting := range s.settings {
		if strings.HasSuffix(key, KeyGroupsClaim) && Trim(setting.value) != "" {
			return true
		}
	}
	return false
}
