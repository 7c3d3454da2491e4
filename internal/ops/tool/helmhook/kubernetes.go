package helmhook

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"
)

const (
	accountDir     = "/var/run/secrets/kubernetes.io/serviceaccount/"
	requestTimeout = 15 * time.Second
	// pausedBy identifies the upgrade that paused a StatefulSet, so that the Job of an earlier one does not resume it.
	pausedBy = "weir/paused-by"
)

type metadata struct {
	UID, ResourceVersion, DeletionTimestamp string
	Generation                              int64
	Labels, Annotations                     map[string]string
}

type statefulSet struct {
	Metadata metadata
	Spec     struct{ Replicas, MinReadySeconds int32 }
	Status   struct {
		ObservedGeneration int64
		UpdateRevision     string
	}
}

type podObject struct {
	Metadata metadata
	Spec     struct{ Containers []struct{ Env []variable } }
	Status   struct {
		Phase, PodIP      string
		Conditions        []condition
		ContainerStatuses []struct {
			State struct{ Waiting struct{ Reason string } }
		}
	}
}

type condition struct{ Type, Status string }

type variable struct {
	Name, Value string
	ValueFrom   *struct{}
}

type object = map[string]any

type apiError struct {
	code    int
	Message string
}

func (e *apiError) Error() string { return "Kubernetes: " + cmp.Or(e.Message, http.StatusText(e.code)) }

func hasStatus(err error, code int) bool {
	refusal, ok := errors.AsType[*apiError](err)
	return ok && refusal.code == code
}

// release reaches the objects and the pods of one release.
type release struct {
	name, namespace string
	server          string
	client          *http.Client
	readToken       func() ([]byte, error) // the kubelet renews it
	asNode          *http.Client           // has the nodes' certificate; nil without the chart's tls
}

func connect(name string) (*release, error) {
	namespace, err := os.ReadFile(accountDir + "namespace")
	if err != nil {
		return nil, fmt.Errorf("this command runs only in a Job of the Helm chart: %w", err)
	}
	authority, err := os.ReadFile(accountDir + "ca.crt")
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return nil, errors.New(accountDir + "ca.crt has no certificate")
	}
	return &release{
		name: name, namespace: string(namespace), asNode: newNodeClient(os.Getenv(tlsNameVariable)),
		server:    "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")),
		client:    &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}},
		readToken: func() ([]byte, error) { return os.ReadFile(accountDir + "token") },
	}, nil
}

func (r *release) corePath(rest string) string {
	return "/api/v1/namespaces/" + r.namespace + "/" + rest
}

func (r *release) setPath() string {
	return "/apis/apps/v1/namespaces/" + r.namespace + "/statefulsets/" + r.name
}

func (r *release) call(ctx context.Context, method, path string, body, result any) error {
	token, err := r.readToken()
	if err != nil {
		return err
	}
	var data []byte
	if body != nil {
		if data, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, r.server+path, bytes.NewReader(data))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(token)))
	req.Header.Set("User-Agent", "weir-helm-hook")
	switch {
	case method != http.MethodPatch:
		req.Header.Set("Content-Type", "application/json")
	case bytes.HasPrefix(data, []byte("[")):
		req.Header.Set("Content-Type", "application/json-patch+json")
	default:
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	code, data, err := send(r.client, req)
	switch {
	case err != nil:
		return err
	case code >= http.StatusMultipleChoices:
		refusal := &apiError{code: code}
		if json.Unmarshal(data, refusal) != nil {
			refusal.Message = string(data)
		}
		return refusal
	case result == nil:
		return nil
	}
	return json.Unmarshal(data, result)
}

func send(client *http.Client, req *http.Request) (code int, body []byte, err error) {
	resp, err := client.Do(req)
	if err != nil {
		return 0, nil, err
	}
	body, err = io.ReadAll(resp.Body)
	return resp.StatusCode, body, errors.Join(err, resp.Body.Close())
}

func (r *release) pause(ctx context.Context, upgrade string) error {
	return r.call(ctx, http.MethodPatch, r.setPath(), object{
		"metadata": object{"annotations": object{pausedBy: upgrade}},
		"spec":     object{"updateStrategy": object{"type": "OnDelete", "rollingUpdate": nil}},
	}, nil)
}

// resume fails if the StatefulSet has changed since it was read.
func (r *release) resume(ctx context.Context, set *statefulSet) error {
	return r.call(ctx, http.MethodPatch, r.setPath(), object{
		"metadata": object{"annotations": object{pausedBy: nil}, "resourceVersion": set.Metadata.ResourceVersion},
		"spec":     object{"updateStrategy": nil},
	}, nil)
}

// revokeAccess deletes the roll's own binding, because whoever may patch a StatefulSet can read every secret in its namespace.
func (r *release) revokeAccess(ctx context.Context) error {
	return r.call(ctx, http.MethodDelete, "/apis/rbac.authorization.k8s.io/v1/namespaces/"+r.namespace+"/rolebindings/"+r.name+"-roll", nil, nil)
}

func (r *release) stop(ctx context.Context, p pod, how action) error {
	path, options := r.corePath("pods/"+p.name), object{"preconditions": object{"uid": p.uid}}
	if how == repair {
		return r.call(ctx, http.MethodDelete, path, options, nil)
	}
	eviction := object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": object{"name": p.name}, "deleteOptions": options}
	return r.call(ctx, http.MethodPost, path+"/eviction", eviction, nil)
}
