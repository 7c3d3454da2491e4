package kube

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// refreshInterval is how often a running pod's files are updated. A kubelet takes about a minute.
const refreshInterval = 5 * time.Second

// worker runs one pod.
type worker struct {
	cluster   *Cluster
	meta      metadata
	spec      podSpec
	container container
	name      string // NAMESPACE.NAME
	link, ip  string // link also names the network namespace
	dir       string
	started   time.Time
	restarts  int

	// These are set before the first start.
	folders map[string]string // by volume
	env     map[string]string
	token   string
}

func (c *Cluster) startKubelet() {
	stops := map[string]context.CancelFunc{} // by UID
	watch(c, "/api/v1/pods", func(p pod, gone bool) error {
		if stops[p.Metadata.UID] == nil {
			n := len(stops)
			w := &worker{
				cluster: c, meta: p.Metadata, name: p.Metadata.Namespace + "." + p.Metadata.Name, started: time.Now(),
				link: fmt.Sprint("pod", n), ip: fmt.Sprintf("10.244.%d.%d", n/250, n%250+1), dir: filepath.Join(c.dir, p.Metadata.UID),
			}
			ctx, stop := context.WithCancel(c.t.Context())
			stops[p.Metadata.UID] = stop
			c.spawn("pod "+w.name, func() error { return w.run(ctx, p.Spec) })
		}
		if gone || p.Metadata.DeletionGracePeriodSeconds != nil {
			stops[p.Metadata.UID]()
		}
		return nil
	})
}

// run returns when the pod is gone. The pod's deletion ends ctx.
func (w *worker) run(ctx context.Context, spec []byte) (err error) {
	if w.spec, err = parseSpec(spec); err != nil {
		return fmt.Errorf("the stand-in for the kubelet cannot run it: %w", err)
	}
	w.container = w.spec.Containers[0]
	if err = w.prepare(ctx); err == nil {
		err = w.supervise(ctx)
	} else if errors.Is(err, errMissing) {
		err = w.report("Failed", false, object{"terminated": object{"exitCode": 137}})
	}
	if err != nil {
		return err
	}
	<-ctx.Done()
	options := object{"gracePeriodSeconds": 0, "preconditions": object{"uid": w.meta.UID}}
	return ignoreMissing(w.cluster.call(http.MethodDelete, w.path("pods", w.meta.Name), options, nil))
}

// prepare waits for all that the pod needs. It returns errMissing if the pod is deleted first.
func (w *worker) prepare(ctx context.Context) error {
	for _, step := range []func() error{w.createVolumes, w.bind, w.refreshFiles, w.findImage, w.resolveEnv} {
		err := step()
		if err != nil {
			w.notef("is pending: %v", err)
		}
		for errors.Is(err, errMissing) && pause(ctx, time.Second) {
			err = step()
		}
		if err != nil {
			return err
		}
	}
	return w.createSandbox()
}

// bind spreads a StatefulSet over the zones.
func (w *worker) bind() error {
	index, _ := strconv.Atoi(w.meta.Labels["apps.kubernetes.io/pod-index"]) // other pods go to the first zone
	path := w.path("pods", w.meta.Name)
	binding := object{
		"metadata": object{"name": w.meta.Name, "uid": w.meta.UID},
		"target":   object{"kind": "Node", "name": fmt.Sprint("machine-", index%zones)},
	}
	if err := w.cluster.call(http.MethodPost, path+"/binding", binding, nil); err != nil {
		return err
	}
	var bound pod
	err := w.cluster.call(http.MethodGet, path, nil, &bound)
	w.meta.Labels = bound.Metadata.Labels // now with the zone
	return err
}

func (w *worker) findImage() error {
	if w.cluster.images[w.container.Image] != "" {
		return nil
	}
	if err := w.report("Pending", false, object{"waiting": object{"reason": "ImagePullBackOff"}}); err != nil {
		return err
	}
	return fmt.Errorf("the image %s is %w", w.container.Image, errMissing)
}

// supervise restarts the container as its policy says, and then removes the pod's network.
func (w *worker) supervise(ctx context.Context) error {
	w.cluster.pods.Store(w.name, w)
	for backoff := time.Duration(0); ; backoff = min(max(2*backoff, 10*time.Second), 5*time.Minute) {
		code, err := w.runContainer(ctx)
		if err != nil {
			return err
		}
		w.notef("exited with %d", code)
		if ctx.Err() == nil && (w.spec.RestartPolicy == "Always" || w.spec.RestartPolicy == "OnFailure" && code != 0) {
			if err := w.report("Running", false, object{"waiting": object{"reason": "CrashLoopBackOff"}}); err != nil {
				return err
			}
			if pause(ctx, backoff) {
				w.restarts++
				continue
			}
		}
		phase := "Succeeded"
		if code != 0 {
			phase = "Failed"
		}
		// As with a kubelet, the address goes silent before Services learn of it.
		return errors.Join(w.removeSandbox(), w.report(phase, false, object{"terminated": object{"exitCode": code}}))
	}
}

// runContainer returns the exit code of one process. It stops the process when ctx ends or a probe demands it.
func (w *worker) runContainer(ctx context.Context) (int, error) {
	args := slices.Concat(w.container.Command, w.container.Args)
	for i := range args {
		args[i] = w.expand(args[i])
	}
	cmd := w.command(w.cluster.t.Context(), args)
	if err := errors.Join(w.reportReady(false), ignoreMissing(w.refreshFiles())); err != nil {
		return 0, err
	}
	if err := w.cluster.startLogged(w.name, cmd); err != nil {
		return 0, err
	}
	w.notef("started %s at %s", w.container.Image, w.ip)
	running, exited := context.WithCancel(context.Background())
	wanted, stop := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	var stopErr, probeErr, filesErr error
	tasks.Go(func() {
		<-wanted.Done()
		stopErr = w.terminate(running, cmd.Process)
	})
	tasks.Go(func() { probeErr = w.runProbes(running, stop) })
	tasks.Go(func() {
		for filesErr == nil && pause(wanted, refreshInterval) {
			filesErr = ignoreMissing(w.refreshFiles())
		}
		stop()
	})
	err := cmd.Wait()
	exited()
	stop()
	tasks.Wait()
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		err = nil
	}
	return cmd.ProcessState.ExitCode(), errors.Join(err, stopErr, probeErr, filesErr)
}

func (w *worker) terminate(running context.Context, process *os.Process) error {
	err := process.Signal(syscall.SIGTERM)
	if err == nil {
		w.notef("got SIGTERM")
		if pause(running, w.spec.TerminationGracePeriodSeconds.duration()) {
			err = process.Kill()
		}
	}
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

func (w *worker) reportReady(ready bool) error {
	return w.report("Running", ready, object{"running": object{}})
}

func (w *worker) report(phase string, ready bool, state object) error {
	condition := object{"type": "Ready", "status": "False", "lastTransitionTime": time.Now()}
	if ready {
		condition["status"] = "True"
	}
	status := object{
		"phase": phase, "startTime": w.started, "hostIP": HostIP, "podIP": w.ip, "podIPs": []object{{"ip": w.ip}}, "conditions": []object{condition},
		"containerStatuses": []object{
			{"name": w.container.Name, "image": w.container.Image, "ready": ready, "restartCount": w.restarts, "state": state},
		},
	}
	patch := object{"metadata": object{"uid": w.meta.UID}, "status": status}
	return ignoreMissing(w.cluster.call(http.MethodPatch, w.path("pods", w.meta.Name)+"/status", patch, nil))
}

func (w *worker) path(kind, name string) string {
	return "/api/v1/namespaces/" + w.meta.Namespace + "/" + kind + "/" + name
}

func (w *worker) notef(format string, args ...any) { w.cluster.Notef(w.name+" "+format, args...) }

// pause reports whether ctx has outlasted d.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
