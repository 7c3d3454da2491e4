package weirtest_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// fakeTest records what a cluster reports to its test, and runs the cleanups when asked.
type fakeTest struct {
	testing.TB
	cleanups []func()
	output   strings.Builder
	failed   bool
	isolated bool // inside runFake
}

// runFake runs body like a test, cleanups included.
func runFake(t *testing.T, body func(t testing.TB)) *fakeTest {
	f := &fakeTest{TB: t, isolated: true}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer f.cleanUp()
		body(f)
	}()
	<-done
	return f
}

func (f *fakeTest) cleanUp() {
	for _, cleanup := range slices.Backward(f.cleanups) {
		cleanup()
	}
}

func (f *fakeTest) Cleanup(cleanup func())          { f.cleanups = append(f.cleanups, cleanup) }
func (f *fakeTest) Failed() bool                    { return f.failed }
func (f *fakeTest) Logf(format string, args ...any) { fmt.Fprintf(&f.output, format+"\n", args...) }

func (f *fakeTest) Errorf(format string, args ...any) {
	f.failed = true
	f.Logf(format, args...)
}

func (f *fakeTest) Fatalf(format string, args ...any) {
	if !f.isolated {
		f.TB.Fatalf(format, args...)
	}
	f.Errorf(format, args...)
	runtime.Goexit()
}

func (f *fakeTest) wantPassed(t *testing.T) {
	t.Helper()
	if f.failed || f.output.Len() > 0 {
		t.Errorf("want a silent success, got:\n%s", f.output.String())
	}
}
