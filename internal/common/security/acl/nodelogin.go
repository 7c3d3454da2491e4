package acl

import "weir/internal/common/base/meaning"

// NodeLogin is how another node sees a node's connections.
type NodeLogin struct {
	Principal   string `json:"principal"` // "" if the other node did not tell
	Mechanism   string `json:"mechanism"` // "" without SASL
	IsSuperUser bool   `json:"superUser"`
}

// LoginsKey is the report of a node about NodeLogins.
const LoginsKey meaning.Report[NodeLogins] = meaning.ReportNodeLogins

// NodeLogins holds the logins of nodes, by their ids.
type NodeLogins map[int32][]NodeLogin
