package console

import (
	"errors"
	"net/url"
	"strings"
	"testing"

	"weir/internal/addon/registry/registrytest"
	"weir/internal/ops/admin/schemas"
	"weir/weirtest"
)

func TestSharedRegistryIsWritableOnlyOnRequest(t *testing.T) {
	bootstrap, registry := weirtest.Start(t).Bootstrap(), registrytest.Start(t)
	form := url.Values{"subject": {"s"}, "schema": {`"int"`}, "type": {"avro"}}
	for want, o := range map[string]Options{
		"has not allowed registrations": {},
		"The console is read-only":      {RegistryWritable: true, ReadOnly: true},
		"--schema-registry " + registry: {RegistryWritable: true},
	} {
		o.SchemaRegistry = strings.Replace(registry, "//", "//operator:hunter2@", 1)
		s, log := startServer(t, o, bootstrap, "")
		v := newVisitor(t, s)
		allowed := o.RegistryWritable && !o.ReadOnly
		form.Set("subject", form.Get("subject")+"s")
		page := v.send("/schemas/check", form).body
		if !strings.Contains(page, "The schema is valid") || strings.Contains(page, "/schemas/register") != allowed {
			t.Errorf("%s: the check shows %s", want, page)
		}
		result := v.send("/schemas/register", form)
		if preview := result.header.Get("Location"); preview != "" {
			v.send(preview, url.Values{})
			result = v.send(preview, nil)
		}
		if !strings.Contains(result.body, want) || strings.Contains(result.body, "hunter2") {
			t.Errorf("%s: the registration shows %s", want, result.body)
		}
		if strings.Contains(log.String(), "console change made") != allowed {
			t.Errorf("%s: the log is %s", want, log)
		}
	}
}

func TestVanishedRegistryIsOutOfReach(t *testing.T) {
	var history registryHistory
	denial := errors.Join(schemas.ErrNoRegistry, schemas.ErrUndisclosed)
	if found, err := history.record(nil, denial); err != nil || found.denial != denial {
		t.Errorf("a denial is not cached: %v, %v", found, err)
	}
	if _, err := history.record(nil, schemas.ErrNoRegistry); err != schemas.ErrNoRegistry {
		t.Errorf("a cluster without a registry gives %v", err)
	}
	_, err := history.record(nil, nil)
	check(t, err)
	if _, err := history.record(nil, denial); !errors.Is(err, schemas.ErrOutOfReach) {
		t.Errorf("a cluster that had a registry gives %v", err)
	}
}
