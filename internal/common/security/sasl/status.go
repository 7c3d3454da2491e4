package sasl

import "weir/internal/common/base/meaning"

// OAuthKey is the report of a broker about its OAuthStatus.
const OAuthKey meaning.Report[OAuthStatus] = meaning.ReportOAuth

// OAuthStatus is a broker's report for the doctor.
type OAuthStatus struct {
	Listeners    []OAuthListener `json:"listeners"`
	HasGroupACLs bool            `json:"has_group_acls"`
	HasGroupDeny bool            `json:"has_group_deny"`
	// WithoutGroups are the cluster's nodes whose software ignores ACLs for groups.
	WithoutGroups []int32 `json:"without_groups"`
}

// OAuthListener is the state of OAUTHBEARER on one listener.
type OAuthListener struct {
	Name        string `json:"name"`
	GroupsClaim string `json:"groups_claim"`
	// SawToken is true once the listener has accepted a token, and SawGroups once such a token had a group.
	SawToken  bool `json:"saw_token"`
	SawGroups bool `json:"saw_groups"`
	// MissingKeys says why the listener has no keys to verify tokens. It is empty if it has some, or needs none.
	MissingKeys string `json:"missing_keys"`
}

// OAuthMechanism is a Mechanism that accepts OAuth tokens.
type OAuthMechanism interface {
	// Status returns its state, without the listener's name.
	Status() OAuthListener
}
