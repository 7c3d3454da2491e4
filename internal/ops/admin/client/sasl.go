package client

import (
	"log/slog"
	"os"

	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/login"
)

func (p Properties) sasl() (sasl.Mechanism, error) {
	return login.Client(p, login.Environment{
		Properties: Host().Properties,
		Clock:      clock.System{},
		Logger:     stderrLogger(),
	})
}

func stderrLogger() *slog.Logger { return slog.New(slog.NewTextHandler(os.Stderr, nil)) }
