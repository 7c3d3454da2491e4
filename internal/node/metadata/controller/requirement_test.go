package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// anyRules accepts every setting.
type anyRules struct{ rules }

func (anyRules) Validate(image.Resource, map[string]string) error { return nil }

func TestRequirementNeedsSchemas(t *testing.T) {
	e := newMirrorEnv(t)
	e.core.o.Config = anyRules{}
	create := func(name string, want *kerr.Error, configs ...kmsg.CreateTopicsRequestTopicConfig) {
		t.Helper()
		on := kmsg.CreateTopicsRequestTopicConfig{Name: config.KeyRequireValueSchema, Value: new("true")}
		topics := []kmsg.CreateTopicsRequestTopic{
			{Topic: name, NumPartitions: 1, ReplicationFactor: 1, Configs: append(configs, on)},
		}
		r := e.core.CreateTopics(e.step(), &kmsg.CreateTopicsRequest{Version: 7, Topics: topics})
		e.commit(r)
		row := r.Response.(*kmsg.CreateTopicsResponse).Topics[0]
		e.check(row.ErrorCode, row.ErrorMessage, want, "")
	}
	set := func(topic, value string, want *kerr.Error, text string) {
		t.Helper()
		r := e.core.IncrementalAlterConfigs(e.step(), &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
					{Name: config.KeyRequireValueSchema, Value: &value},
				},
			}},
		})
		e.commit(r)
		row := r.Response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
		e.check(row.ErrorCode, row.ErrorMessage, want, text)
	}
	create("new", kerr.InvalidConfig)
	set("own", "true", kerr.InvalidConfig, "needs a schema registry")
	set("own", "false", nil, "")

	restored := mirror.CreateValue("east", uuid.UUID{8})
	create("m2", nil, kmsg.CreateTopicsRequestTopicConfig{Name: mirror.CreateKey, Value: &restored})
	set("m2", "true", nil, "") // a tool may send all settings again

	e.create(config.RegistryTopic, "", nil)
	create("new", nil)
	set("own", "true", nil, "")
	set(config.RegistryTopic, "true", kerr.InvalidConfig, "internal topic")
}

// A node that has loaded a snapshot of Apache Kafka lacks the keys, and that may be a broker or this controller.
func TestRequirementIsRecordedAgain(t *testing.T) {
	e := newMirrorEnv(t)
	e.core.o.Config = anyRules{}
	res := image.Resource{Type: image.ResourceTopic, Name: "own"}
	for key, want := range map[string]int{config.KeyValidationMode: 1, "cleanup.policy": 0} {
		count := func(op configOp) int {
			recs, err := e.core.alterKnown(e.step(), res, []configOp{op}, nil)
			if err != nil {
				t.Fatal(err)
			}
			e.commit(Result{Records: recs})
			return len(recs)
		}
		for _, op := range []configOp{{key: key, kind: opSet, value: new("x")}, {key: key, kind: opDelete}} {
			count(op)
			if got := count(op); got != want {
				t.Errorf("repeating %+v gave %d records", op, got)
			}
		}
	}
}
