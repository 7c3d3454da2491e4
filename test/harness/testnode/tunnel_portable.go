//go:build !linux

package testnode

import (
	"errors"
	"os"
)

func openTunnel(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func within(string, func() error) error { return errors.ErrUnsupported }
