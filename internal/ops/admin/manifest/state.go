package manifest

import (
	"weir/internal/addon/registry"
	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
)

// State is what a cluster has. For a plan, the parts that the files name are enough.
type State struct {
	Topics map[string]TopicState
	Policy admin.Policy
	Users  map[string]Credentials
	ACLs   []acl.Entry
	Quotas map[string]Quota // by Entity.String
	Judge  admin.Judge

	Registry *registry.State // for a plan
	Formats  registry.Formats
	Subjects map[string]Subject // for an export
}

// TopicState is an existing topic.
type TopicState struct {
	Partitions int32
	Replicas   int16             // once running reassignments have ended
	Config     map[string]string // its own settings
	Inherited  map[string]string // the defaults of the keys that the files name
}

// Credentials are a user's passwords by mechanism.
type Credentials map[string]Credential

// Credential is what is known about a stored password.
type Credential struct {
	Iterations int32
	Login      Login
}

// Login is the result of logging in with the declared password. Brokers offer no other way to compare it.
type Login int

// The results of a login.
const (
	LoginUnknown Login = iota
	LoginAccepted
	LoginRejected
)
