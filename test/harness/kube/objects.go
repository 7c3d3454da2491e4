package kube

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"time"
)

// ignored is a field that only a real scheduler or container engine would act on.
type ignored = json.RawMessage

type seconds int

func (s seconds) duration() time.Duration { return time.Duration(s) * time.Second }

type metadata struct {
	Name, Namespace, UID       string
	Labels, Annotations        map[string]string
	DeletionGracePeriodSeconds *seconds // set once the object is being deleted
}

type pod struct {
	Metadata metadata
	Spec     json.RawMessage
}

type podSpec struct {
	Containers                                             []container
	Volumes                                                []volume
	Hostname, Subdomain, ServiceAccountName, RestartPolicy string
	TerminationGracePeriodSeconds                          seconds
	SecurityContext                                        struct {
		RunAsUser, RunAsGroup, FSGroup                    int
		RunAsNonRoot, FSGroupChangePolicy, SeccompProfile ignored
	}

	Affinity, Tolerations, TopologySpreadConstraints, SchedulerName, Priority, PreemptionPolicy ignored
	ServiceAccount, AutomountServiceAccountToken, EnableServiceLinks, DNSPolicy                 ignored
}

type container struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     *fieldRef
			SecretKeyRef *struct{ Name, Key string }
		}
	}
	Ports []struct {
		Name, Protocol string
		ContainerPort  int
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	StartupProbe, LivenessProbe, ReadinessProbe *probe
	SecurityContext                             struct {
		ReadOnlyRootFilesystem                 bool
		AllowPrivilegeEscalation, Capabilities ignored
	}

	Resources, ImagePullPolicy, TerminationMessagePath, TerminationMessagePolicy ignored
}

type fieldRef struct{ APIVersion, FieldPath string }

type probe struct {
	HTTPGet struct {
		Scheme, Path string
		Port         any // a name or a number
	}
	PeriodSeconds, TimeoutSeconds      seconds
	SuccessThreshold, FailureThreshold int
}

type volume struct {
	Name                  string
	EmptyDir              *struct{}
	PersistentVolumeClaim *struct{ ClaimName string }
	Projected             *struct {
		Sources     []projection
		DefaultMode fs.FileMode
	}
	projection
}

// projection has exactly one field set.
type projection struct {
	ConfigMap, Secret, DownwardAPI *fileSource
	ServiceAccountToken            *struct {
		Path              string
		ExpirationSeconds seconds
	}
}

type fileSource struct {
	Name, SecretName string
	DefaultMode      fs.FileMode
	Items            []struct {
		Key, Path string
		FieldRef  fieldRef
	}
}

// parseSpec refuses a pod that the stand-in cannot run as a kubelet would.
func parseSpec(raw []byte) (spec podSpec, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	if err := d.Decode(&spec); err != nil {
		return spec, err
	}
	if len(spec.Containers) != 1 || len(spec.Containers[0].Command) == 0 || spec.SecurityContext.RunAsUser == 0 {
		return spec, errors.New("it needs runAsUser, and exactly one container with a command")
	}
	return spec, nil
}
