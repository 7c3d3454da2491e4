package controller

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

const (
	minScramIterations = 4096
	maxScramIterations = 16384
)

// ScramRecord derives the keys to store from a salted password (RFC 5802, section 3). The mechanism must be a known one.
func ScramRecord(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *records.UserScramCredentialRecord {
	hash := sha256.New
	if u.Mechanism == image.ScramSHA512 {
		hash = sha512.New
	}
	derive := func(label string) []byte {
		mac := hmac.New(hash, u.SaltedPassword)
		mac.Write([]byte(label))
		return mac.Sum(nil)
	}
	stored := hash()
	stored.Write(derive("Client Key"))
	return &records.UserScramCredentialRecord{
		Name: u.Name, Mechanism: u.Mechanism, Iterations: u.Iterations,
		Salt:      append([]byte{}, u.Salt...), // the request's buffer is reused
		StoredKey: stored.Sum(nil),
		ServerKey: derive("Server Key"),
	}
}

// scramChange is what a request does to one user: a record, or an error.
type scramChange struct {
	record      records.Metadata
	deletesUser bool // it removes the last credential
	err         *Error
}

// AlterUserScramCredentials sets and deletes credentials. A request may change each user once.
func (c *Core) AlterUserScramCredentials(s Step, req *kmsg.AlterUserSCRAMCredentialsRequest) Result {
	var users []string
	changes := map[string]scramChange{}
	add := func(user string, change scramChange) {
		switch earlier, seen := changes[user]; {
		case !seen:
			users, changes[user] = append(users, user), change
		case earlier.err == nil:
			changes[user] = scramChange{err: refuse(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")}
		}
	}
	for _, d := range req.Deletions {
		add(d.Name, deleteScram(s.Image, d))
	}
	for _, u := range req.Upsertions {
		add(u.Name, upsertScram(s.Image, u))
	}
	res := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	var recs []records.Versioned
	deleted := map[string]bool{}
	for _, user := range users {
		row, change := kmsg.AlterUserSCRAMCredentialsResponseResult{User: user}, changes[user]
		if len(users) > maxRecordsPerRequest {
			change.err = errBatchTooLarge()
		}
		if change.err != nil {
			row.ErrorCode, row.ErrorMessage = change.err.Code, change.err.text()
		} else {
			recs = append(recs, records.Versioned{Record: change.record})
			if change.deletesUser {
				deleted[user] = true
			}
		}
		res.Results = append(res.Results, row)
	}
	recs = append(recs, removeTokensOf(s.Image, deleted)...)
	return Result{Records: recs, Response: res, Atomic: true}
}

// removeTokensOf removes the tokens that deleted users own or have requested. They know the passwords of both kinds,
// and would otherwise keep their access.
func removeTokensOf(img *image.Image, users map[string]bool) (recs []records.Versioned) {
	if len(users) == 0 {
		return nil
	}
	isDeleted := func(p principal.Principal) bool { return p.Type == principal.UserType && users[p.Name] }
	for t := range img.DelegationTokens() {
		if isDeleted(t.Owner) || isDeleted(t.Requester) {
			recs = append(recs, removeToken(t.ID))
		}
	}
	return recs
}

func checkScramTarget(img *image.Image, user string, mechanism int8) *Error {
	switch {
	case !img.Features().Scram():
		return refuse(kerr.UnsupportedVersion, "The current metadata.version does not support SCRAM")
	case user == "":
		return refuse(kerr.UnacceptableCredential, "Username must not be empty")
	case mechanism != image.ScramSHA256 && mechanism != image.ScramSHA512:
		return refuse(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	}
	return nil
}

func deleteScram(img *image.Image, d kmsg.AlterUserSCRAMCredentialsRequestDeletion) scramChange {
	if err := checkScramTarget(img, d.Name, d.Mechanism); err != nil {
		return scramChange{err: err}
	}
	if _, ok := img.ScramCredential(d.Name, d.Mechanism); !ok {
		return scramChange{err: refuse(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")}
	}
	_, hasOther := img.ScramCredential(d.Name, image.ScramSHA256+image.ScramSHA512-d.Mechanism)
	removal := &records.RemoveUserScramCredentialRecord{Name: d.Name, Mechanism: d.Mechanism}
	return scramChange{record: removal, deletesUser: !hasOther}
}

func upsertScram(img *image.Image, u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) scramChange {
	err := checkScramTarget(img, u.Name, u.Mechanism)
	switch {
	case err != nil:
	case u.Iterations < minScramIterations:
		err = refuse(kerr.UnacceptableCredential, "Too few iterations")
	case u.Iterations > maxScramIterations:
		err = refuse(kerr.UnacceptableCredential, "Too many iterations")
	case len(u.SaltedPassword) == 0:
		err = refuse(kerr.UnknownServerError, "The salted password must not be empty") // Kafka's code; it sends no text
	default:
		return scramChange{record: ScramRecord(u)}
	}
	return scramChange{err: err}
}
