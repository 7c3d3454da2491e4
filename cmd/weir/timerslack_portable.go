//go:build !linux || portable

package main

import "errors"

func widenTimerSlack() error { return errors.ErrUnsupported }
