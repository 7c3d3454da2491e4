package helmhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"weir/internal/ops/admin/client"
)

const metricsPort = "9404"

// observation is a cluster with the objects that it was read from.
type observation struct {
	cluster
	set       *statefulSet      // nil if there is none
	installed map[string]string // the release's ConfigMap; nil if there is none
	objects   []podObject       // by node id
}

func (r *release) observe(ctx context.Context) (o observation, err error) {
	var configMap struct{ Data map[string]string }
	if err = cmp.Or(r.find(ctx, r.corePath("configmaps/"+r.name), &configMap), r.find(ctx, r.setPath(), &o.set)); err != nil {
		return o, err
	}
	if o.installed = configMap.Data; o.installed != nil {
		if o.voters, err = strconv.Atoi(o.installed["controllers"]); err != nil {
			return o, fmt.Errorf("controllers in the ConfigMap %s: %w", r.name, err)
		}
	}
	if o.set != nil {
		o.revision = o.set.Status.UpdateRevision
	}
	for id := int32(0); o.set == nil || id < o.set.Spec.Replicas; id++ {
		var found podObject
		if err = r.find(ctx, r.corePath("pods/"+r.podName(id)), &found); err != nil {
			return o, err
		}
		if o.set == nil && found.Metadata.UID == "" { // pods outlive their StatefulSet while the volumes are grown
			break
		}
		o.objects = append(o.objects, found)
	}
	o.pods = make([]pod, len(o.objects))
	var probes sync.WaitGroup
	for id, found := range o.objects {
		probes.Go(func() { o.pods[id] = r.probe(ctx, int32(id), found) })
	}
	probes.Wait()
	return o, ctx.Err()
}

func (r *release) podName(id int32) string { return fmt.Sprintf("%s-%d", r.name, id) }

// find leaves result unchanged if there is no such object.
func (r *release) find(ctx context.Context, path string, result any) error {
	if err := r.call(ctx, http.MethodGet, path, nil, result); !hasStatus(err, http.StatusNotFound) {
		return err
	}
	return nil
}

func (r *release) probe(ctx context.Context, id int32, found podObject) pod {
	p := pod{id: id, name: r.podName(id), uid: found.Metadata.UID, problem: "being replaced"}
	if p.uid == "" || found.Metadata.DeletionTimestamp != "" {
		return p
	}
	p.revision = found.Metadata.Labels["controller-revision-hash"]
	p.ready = slices.Contains(found.Status.Conditions, condition{"Ready", "True"})
	if p.problem = found.Status.Phase; found.Status.PodIP != "" {
		p.node, p.problem = r.readNode(ctx, found.Status.PodIP)
	}
	for _, c := range found.Status.ContainerStatuses {
		p.problem = cmp.Or(c.State.Waiting.Reason, p.problem)
	}
	return p
}

// readNode also returns the problem to show if the pod turns out not to be healthy.
func (r *release) readNode(ctx context.Context, ip string) (n *node, problem string) {
	address := net.JoinHostPort(ip, metricsPort)
	n, err := readMetrics(ctx, r.client, "http://"+address)
	if err != nil {
		return nil, err.Error()
	}
	if n.hidden != nil && r.asNode != nil {
		if full, err := readMetrics(ctx, r.asNode, "https://"+address); err != nil {
			n.hidden = fmt.Errorf("%w: %w", n.hidden, err) // not silent, which would mean that it is down
		} else {
			n = full
		}
	}
	code, body, err := get(ctx, r.client, "http://"+address+"/insyncz")
	n.inSync = code == http.StatusOK
	switch {
	case err != nil:
		return nil, err.Error()
	case !n.hasLeader:
		return n, "it knows no leader of the quorum"
	case !n.inSync:
		return n, strings.TrimSpace(string(body))
	case n.hidden != nil:
		return n, n.hidden.Error()
	}
	return n, "not ready yet"
}

func get(ctx context.Context, client *http.Client, url string) (code int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	return send(client, req)
}

func readMetrics(ctx context.Context, client *http.Client, server string) (*node, error) {
	code, body, err := get(ctx, client, server+"/metrics")
	if err != nil {
		return nil, err
	}
	if code != http.StatusOK {
		return nil, errors.New("/metrics: " + http.StatusText(code))
	}
	return parseMetrics(string(body))
}

func parseMetrics(text string) (*node, error) {
	n := &node{hosts: map[client.Partition]bool{}, leads: map[client.Partition]isr{}}
	for line := range strings.Lines(text) {
		series, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		name, labels, _ := strings.Cut(series, "{")
		value, err := strconv.ParseFloat(number, 64)
		switch {
		case name == "weir_quorum_has_leader":
			n.hasLeader = value == 1
		case name == "kafka_controller_kafkacontroller_globalpartitioncount":
			n.partitions = int(value)
		case name == "kafka_server_replicamanager_offlinereplicacount":
			n.offline = int(value)
		case name == "weir_metrics_names_hidden":
			n.hidden = errors.New("its metrics do not show its replicas to this Job")
		case name == "weir_broker_drained":
			n.drained = value == 1
		case name == "weir_log_incomplete_replicas":
			n.incomplete = value > 0
		case name == "weir_log_damaged_segments":
			n.damaged = value > 0
		case name == "kafka_log_log_size" || strings.HasPrefix(name, "kafka_cluster_partition_"):
			err = cmp.Or(err, n.addReplicaMetric(name, labels, int(value)))
		default:
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("metric %s: %w", series, err)
		}
	}
	return n, nil
}

func (n *node) addReplicaMetric(name, labels string, value int) error {
	var p client.Partition
	if _, err := fmt.Sscanf(labels, `partition="%d",topic=%q`, &p.Partition, &p.Topic); err != nil {
		return err
	}
	n.hosts[p] = true
	state := n.leads[p]
	switch name {
	case "kafka_cluster_partition_replicascount":
		state.replicas = value
	case "kafka_cluster_partition_insyncreplicascount":
		state.size = value
	case "kafka_cluster_partition_atminisr":
		state.atMin = value == 1
	case "kafka_cluster_partition_underminisr":
		state.underMin = value == 1
	default:
		return nil
	}
	n.leads[p] = state
	return nil
}
