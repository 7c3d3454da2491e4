package clients

import (
	"weir/internal/common/config"
	"weir/internal/node/quota"
)

// ClientWindow returns the time over which the rates of clients are measured.
func ClientWindow(s *config.Static) quota.Window {
	return quotaWindow(s, "quota.window.num", "quota.window.size.seconds")
}

// MutationWindow returns the time over which the rate of created and deleted partitions is measured.
func MutationWindow(s *config.Static) quota.Window {
	return quotaWindow(s, "controller.quota.window.num", "controller.quota.window.size.seconds")
}

func quotaWindow(s *config.Static, samplesKey, secondsKey string) quota.Window {
	return quota.Window{Samples: int(s.Int(samplesKey)), SampleMs: 1000 * int64(s.Int(secondsKey))}
}
