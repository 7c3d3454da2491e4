package kube

import (
	"context"
	"fmt"
	"iter"
	"net/http"
)

// runProbes reports the container's readiness until ctx ends. It calls stop if another probe fails.
func (w *worker) runProbes(ctx context.Context, stop func()) error {
	defer stop()
	started := false
	for started = range w.poll(ctx, w.container.StartupProbe) {
		break
	}
	if !started {
		return nil
	}
	w.cluster.work.Go(func() {
		for alive := range w.poll(ctx, w.container.LivenessProbe) {
			if !alive {
				w.notef("failed its liveness probe")
				stop()
			}
		}
	})
	reported := false
	for ready := range w.poll(ctx, w.container.ReadinessProbe) {
		if ready != reported {
			w.notef("ready=%t", ready)
			if err := w.reportReady(ready); err != nil {
				return err
			}
			reported = ready
		}
	}
	return nil
}

// poll yields a probe's result whenever that reaches its threshold, until ctx ends. An absent probe succeeds.
func (w *worker) poll(ctx context.Context, p *probe) iter.Seq[bool] {
	return func(yield func(bool) bool) {
		if p == nil {
			if yield(true) {
				<-ctx.Done()
			}
			return
		}
		thresholds := map[bool]int{true: p.SuccessThreshold, false: p.FailureThreshold}
		streaks := map[bool]int{}
		for {
			ok := w.probeOnce(ctx, p)
			streaks[ok], streaks[!ok] = streaks[ok]+1, 0
			if streaks[ok] == thresholds[ok] && !yield(ok) || !pause(ctx, p.PeriodSeconds.duration()) {
				return
			}
		}
	}
}

func (w *worker) probeOnce(ctx context.Context, p *probe) bool {
	ctx, cancel := context.WithTimeout(ctx, p.TimeoutSeconds.duration())
	defer cancel()
	port := p.HTTPGet.Port
	for _, named := range w.container.Ports {
		if named.Name == port {
			port = named.ContainerPort
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s://%s:%v%s", p.HTTPGet.Scheme, w.ip, port, p.HTTPGet.Path), nil)
	if err != nil {
		w.cluster.t.Errorf("pod %s: %v", w.name, err)
		return false
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	return err == nil && resp.Body.Close() == nil && resp.StatusCode < http.StatusBadRequest
}
