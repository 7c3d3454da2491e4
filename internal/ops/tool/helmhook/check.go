package helmhook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/ops/cli"
	"weir/internal/ops/container"
)

// Change is the release as it is about to be.
type Change struct {
	Replicas      int32
	Fixed         []string            // key=value, of the release's ConfigMap
	Patch         string              // of the StatefulSet, as a JSON patch
	Getenv        func(string) string // the new pods' environment
	CheckSettings func(pod string) error
}

// Check refuses a change that would take the cluster down. Otherwise it pauses the StatefulSet for Roll.
func Check(ctx context.Context, e *cli.Env, name string, change Change) error {
	r, err := connect(name)
	if err != nil {
		return err
	}
	if err := r.check(ctx, change); err != nil {
		return cli.Failf("the change is refused, and no pod was stopped:\n%v", err)
	}
	e.Println("The change can be made pod by pod.")
	return nil
}

func (r *release) check(ctx context.Context, change Change) error {
	if change.Replicas < 1 {
		return errors.New("--replicas must be at least 1")
	}
	for _, id := range slices.Compact([]int32{0, change.Replicas - 1}) { // the last pod may be only a broker
		if err := change.CheckSettings(r.podName(id)); err != nil {
			return fmt.Errorf("%s would not work with the new settings: %w", r.podName(id), err)
		}
	}
	o, err := r.observeReachable(ctx)
	if err != nil {
		return err
	}
	err = errors.Join(o.checkFixed(change.Fixed), r.checkSecurity(ctx, change.Fixed), r.checkPeers(o, change), o.checkScaleDown(change.Replicas, r.namespace))
	if err != nil || o.set == nil {
		return err
	}
	if err := r.checkMetricsAccess(o, change); err != nil {
		return err
	}
	if err := r.checkPatch(ctx, change.Patch); err != nil {
		return err
	}
	return r.pause(ctx, rand.Text())
}

// observeReachable retries, because a new Role takes a moment to apply, and a pod that has crashed still counts as ready for a while.
func (r *release) observeReachable(ctx context.Context) (observation, error) {
	for start := time.Now(); ; {
		o, err := r.observe(ctx)
		if pods := filter(o.pods, pod.unreachable); err == nil && len(pods) > 0 {
			err = fmt.Errorf("cannot reach %s; network policies must let this Job connect to port %s", listProblems(pods), metricsPort)
		}
		if err == nil || time.Since(start) > time.Minute || awaitPoll(ctx) != nil {
			return o, err
		}
	}
}

// checkMetricsAccess refuses an update that Roll could begin but not finish.
func (r *release) checkMetricsAccess(o observation, change Change) error {
	if r.asNode == nil && change.Getenv(container.PodSuperUserVariable) != "" {
		return errors.New("with auth, the Jobs need the nodes' certificate, which this chart does not give them; " +
			"use the chart of the image's release")
	}
	if hiding := filter(o.pods, func(p pod) bool { return p.healthy() && p.hidesReplicas() }); len(hiding) > 0 {
		return fmt.Errorf("%s. The nodes' certificate needs Describe on the cluster", listProblems(hiding))
	}
	return nil
}

func (o observation) checkFixed(fixed []string) error {
	for _, entry := range fixed {
		key, value, _ := strings.Cut(entry, "=")
		if key == "protocol" && o.set == nil {
			continue // it is not stored in the volumes, so a stopped cluster may change it
		}
		if old, found := o.installed[key]; found && old != value {
			return fmt.Errorf("%s cannot change from %s to %s; see the manual on Kubernetes", key, old, value)
		}
	}
	return nil
}

// checkSecurity refuses weaker security for existing volumes. The chart's own check finds nothing under Argo CD.
func (r *release) checkSecurity(ctx context.Context, fixed []string) error {
	var kept struct{ Data map[string]string }
	if err := r.find(ctx, r.corePath("configmaps/"+r.name+"-volumes"), &kept); err != nil {
		return err
	}
	byStrength := []string{"PLAINTEXT", "SSL", "SASL_SSL"}
	old := kept.Data["protocol"]
	for _, entry := range fixed {
		if next, ok := strings.CutPrefix(entry, "protocol="); ok && slices.Index(byStrength, next) < slices.Index(byStrength, old) {
			return fmt.Errorf("these values turn off tls or auth for the existing data (%s instead of %s). "+
				"If you mean it, first run: kubectl -n %s delete configmap %s-volumes", next, old, r.namespace, r.name)
		}
	}
	return nil
}

// checkPeers ignores unhealthy pods: their settings may be the ones that the change takes back.
func (r *release) checkPeers(o observation, change Change) error {
	next, err := parseSettings(change.Getenv(container.PodPropertiesVariable), change.Getenv)
	if err != nil || change.Replicas == 1 {
		return err
	}
	for _, p := range filter(o.pods, pod.healthy) {
		getenv := o.objects[p.id].environment(change.Getenv)
		running, err := parseSettings(getenv(container.PodPropertiesVariable), getenv)
		if err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		if err := checkLinks(p.name, running, next); err != nil {
			return fmt.Errorf("%w.\nAdd a listener or mechanism, switch to it, and remove the old one in three upgrades. "+
				"Or stop the cluster first, which keeps its volumes:\n  kubectl -n %s delete statefulset %s --cascade=foreground", err, r.namespace, r.name)
		}
	}
	return nil
}

// environment returns a pod's variables. Those from secrets and fields are taken from this Job's own.
func (p podObject) environment(own func(string) string) func(string) string {
	values := map[string]string{}
	for _, c := range p.Spec.Containers {
		for _, v := range c.Env {
			if values[v.Name] = v.Value; v.ValueFrom != nil {
				values[v.Name] = own(v.Name)
			}
		}
	}
	return func(name string) string { return values[name] }
}

// checkPatch asks Kubernetes now. Its refusal of Helm's own request would leave the StatefulSet paused.
func (r *release) checkPatch(ctx context.Context, patch string) error {
	if patch == "" {
		return nil
	}
	err := r.call(ctx, http.MethodPatch, r.setPath()+"?dryRun=All", json.RawMessage(patch), nil)
	if hasStatus(err, http.StatusUnprocessableEntity) {
		return fmt.Errorf("%w\nIf you changed storage, see the manual on Kubernetes for how to grow a volume", err)
	}
	return err
}
