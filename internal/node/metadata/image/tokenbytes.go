package image

import (
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/security/principal"
)

// Estimates of memory, without the bytes of strings.
const (
	tokenBytes   = 256
	renewerBytes = 32
)

// tokenUse is the memory of the delegation tokens, which is derived from them.
type tokenUse struct {
	total       int64
	byRequester sorted.Map[string, int64]
}

func tokenRecordBytes(r *records.DelegationTokenRecord) int64 {
	n := tokenBytes + len(r.TokenID) + len(r.Owner) + len(r.Requester)
	for _, renewer := range r.Renewers {
		n += renewerBytes + len(renewer)
	}
	return int64(n)
}

// Bytes estimates the memory that the token takes in an image.
func (t DelegationToken) Bytes() int64 {
	return tokenRecordBytes(t.Record().Record.(*records.DelegationTokenRecord))
}

// DelegationTokenBytes returns the sum of Bytes for all tokens.
func (i *Image) DelegationTokenBytes() int64 { return i.tokenUse.total }

// DelegationTokenBytesOf returns the sum of Bytes for the tokens of one requester.
func (i *Image) DelegationTokenBytesOf(requester principal.Principal) int64 {
	n, _ := i.tokenUse.byRequester.Get(requester.String())
	return n
}

// countToken adds the token with an id, if there is one, to the use; with a sign of -1 it takes it out.
func (i *Image) countToken(id string, sign int64) {
	v, ok := i.tokens.Get(id)
	if !ok {
		return
	}
	r, use := v.Record.(*records.DelegationTokenRecord), &i.tokenUse
	n := sign * tokenRecordBytes(r)
	use.total += n
	use.byRequester = sorted.AddCount(use.byRequester, r.Requester, n)
}
