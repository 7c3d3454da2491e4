package prompt

import "weir/internal/common/protocol/software"

// Kind is the change of a response that frees a library.
type Kind uint8

const (
	// None leaves the client alone.
	None Kind = iota
	// FetchError is NOT_LEADER_OR_FOLLOWER for one partition of one Fetch. An error in a Produce response makes
	// producers write duplicates or stall, so they get none.
	FetchError
	// MovedAddress is a leader hint (KIP-951) in a successful Produce or Fetch response. It names the true leader, and
	// gives the dead broker this broker's address. The client drops its connection to the old address, and its next
	// refresh corrects the address.
	MovedAddress
)

// KindFor returns the prompt for a client's software.
func KindFor(quirks software.Quirks) Kind {
	switch {
	case quirks.Has(software.RefreshesOnFetchError):
		return FetchError
	case quirks.Has(software.FollowsMovedAddress):
		return MovedAddress
	}
	return None
}
