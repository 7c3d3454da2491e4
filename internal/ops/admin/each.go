package admin

import (
	"cmp"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// callsAtOnce bounds what CallEach asks of the brokers or the schema registry.
const callsAtOnce = 64

// CallEach makes a call for each item, many at once. It is for requests that cannot name several items. It begins no
// call after one has failed, and returns the results in order, or the first error in that order.
func CallEach[T, R any](items []T, call func(T) (R, error)) ([]R, error) {
	results, errs := make([]R, len(items)), make([]error, len(items))
	var hasFailed atomic.Bool
	var calls errgroup.Group
	calls.SetLimit(callsAtOnce)
	for i, item := range items {
		if hasFailed.Load() {
			break
		}
		calls.Go(func() error {
			results[i], errs[i] = call(item)
			if errs[i] != nil {
				hasFailed.Store(true)
			}
			return errs[i]
		})
	}
	if calls.Wait() != nil {
		return nil, cmp.Or(errs...)
	}
	return results, nil
}

// RunEach is CallEach for calls without a result.
func RunEach[T any](items []T, run func(T) error) error {
	_, err := CallEach(items, func(item T) (struct{}, error) { return struct{}{}, run(item) })
	return err
}

// TryEach is CallEach that makes every call, and returns the error of each.
func TryEach[T, R any](items []T, call func(T) (R, error)) ([]R, []error) {
	results, errs := make([]R, len(items)), make([]error, len(items))
	var calls errgroup.Group
	calls.SetLimit(callsAtOnce)
	for i, item := range items {
		calls.Go(func() error {
			results[i], errs[i] = call(item)
			return nil
		})
	}
	_ = calls.Wait() // no function above fails
	return results, errs
}
