// Package principal names the user behind a connection or a forwarded request.
package principal

import "strings"

// UserType is the type of every principal that Weir's own mechanisms authenticate.
const UserType = "User"

// Principal is an identity. The zero value is nobody: it matches no ACL and is no super user.
type Principal struct {
	Type string
	Name string
	// Token is set when the user logged in with a delegation token of this principal.
	Token bool
	// Groups are those that the user's OAuth token names, or nil. Each login has its own, so compare with Same.
	Groups *Groups
}

// User returns the principal of a user name.
func User(name string) Principal { return Principal{Type: UserType, Name: name} }

// Anonymous returns the principal of a connection that has not authenticated.
func Anonymous() Principal { return User("ANONYMOUS") }

// Parse reads "Type:name". It returns false if the colon is missing.
func Parse(text string) (Principal, bool) {
	kind, name, ok := strings.Cut(text, ":")
	if !ok {
		return Principal{}, false
	}
	return Principal{Type: kind, Name: name}, true
}

// String returns "Type:name".
func (p Principal) String() string { return p.Type + ":" + p.Name }

// Same reports whether both are one identity, however they logged in.
func (p Principal) Same(other Principal) bool { return p.Type == other.Type && p.Name == other.Name }
