package manifest

import (
	"fmt"
	"strings"
	"testing"
)

func TestNamespaces(t *testing.T) {
	resource := func(kind, namespace, name, spec string) string {
		const format = "---\n{apiVersion: kafka.strimzi.io/v1, kind: %s, spec: {%s},\n" +
			" metadata: {name: %s, namespace: %s, labels: {strimzi.io/cluster: main}}}\n"
		return fmt.Sprintf(format, kind, spec, name, namespace)
	}
	user := func(namespace, name, operations string) string {
		rule := "{resource: {type: topic, name: t}, operations: [" + operations + "]}"
		return resource("KafkaUser", namespace, name, "authorization: {type: simple, acls: ["+rule+"]}")
	}
	topic := func(namespace, spec string) string { return resource("KafkaTopic", namespace, "t", spec) }
	cluster := func(namespace string) string { return resource("Kafka", namespace, "main", "") }
	const separately = "apply each namespace's files to its own cluster"
	shop, cart := user("prod", "shop", "Read, Write"), user("dev", "cart", "All")
	var crowd string
	for i := range 20 {
		crowd += user(fmt.Sprint("team", i), fmt.Sprint("user", i), "Read")
	}
	for name, c := range map[string]struct{ text, refusal, warning string }{
		"one user with other rights":  {text: shop + user("dev", "shop", "All"), refusal: separately},
		"… and without a namespace":   {text: shop + user("", "shop", "All"), refusal: separately},
		"… in one namespace":          {text: shop + user("prod", "shop", "All"), warning: "keep only one"},
		"one user with equal rights":  {text: shop + user("dev", "shop", "Write, 'Read'"), warning: "all go to"},
		"one topic with other sizes":  {text: topic("a", "partitions: 1") + topic("b", ""), refusal: separately},
		"one topic twice":             {text: topic("a", "") + topic("b", ""), warning: "all go to"},
		"other users":                 {text: shop + cart + cluster("prod"), warning: "all go to"},
		"other users of two clusters": {text: cluster("dev") + shop + cart + cluster("prod"), refusal: separately},
		"… among many namespaces":     {text: crowd + cluster("team12") + cluster("team15"), refusal: separately},
		"topics apart from users":     {text: shop + topic("topics", "")},
		"a missing namespace":         {text: shop + user("", "cart", "All")},
	} {
		spec, err := Parse(File{Name: "f", Data: []byte(c.text)})
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: %v", name, err)
		}
		if err != nil {
			continue
		}
		warnings := strings.Join(spec.Warnings, "\n")
		if !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%s: warnings %q", name, warnings)
		}
	}
}
