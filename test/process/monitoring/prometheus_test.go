package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

func TestPrometheus(t *testing.T) {
	testnode.NeedsInterop(t)
	c := startCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props: map[string]string{
			"offsets.topic.replication.factor": "3", "offsets.topic.num.partitions": "3", "min.insync.replicas": "2", "default.replication.factor": "3",
		},
	})
	c.load(t, 3)
	c.startMirror(t)
	c.createTopic(t, "strict", 1, 3, map[string]*string{"min.insync.replicas": new("3")})
	c.produce(t, "strict", 0, 1)
	p := startPrometheus(t, c, alertsFile)

	for _, query := range dashboardQueries(t) {
		testnode.Until(t, testnode.Patience, query, func() error {
			c.produce(t, "orders", 0, 1) // latencies exist only while there is traffic
			return p.hasData(query)
		})
	}
	testnode.Until(t, testnode.Patience, "no alert on a healthy cluster, not even a pending one", func() error {
		return errors.Join(p.hasData(`count(up == 1) == 3`), p.rulesEvaluated(), p.hasData(`absent(ALERTS)`))
	})
	check(t, p.hasData(`absent_over_time(ALERTS{alertstate="firing"}[1h])`))

	victim := c.Node(3)
	victim.Kill(t)
	testnode.Until(t, 3*time.Minute, "alerts", func() error {
		return errors.Join(
			p.hasData(fmt.Sprintf(`ALERTS{alertstate="firing", alertname="WeirNodeDown", instance=%q}`, victim.Prop(metricsKey))),
			p.hasData(`ALERTS{alertstate="firing", alertname="WeirUnderMinISR", topic="strict"}`),
			p.hasData(`count(ALERTS{alertstate="firing"}) == 2`),
			p.hasData(`count(kafka_consumergroup_lag{consumergroup="billing"}) == 3`))
	})
	victim.Start(t)
	testnode.Until(t, time.Minute, "the alerts end", func() error { return p.hasData(`absent(ALERTS)`) })
}

func TestAlertsOnGivenSeries(t *testing.T) {
	testnode.NeedsInterop(t)
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", "testdata/alerts_test.yml").CombinedOutput(); err != nil {
		t.Fatalf("promtool, of the Debian package prometheus: %v\n%s", err, out)
	}
}

// TestAlertsUseKnownMetrics catches a misspelled name, with which a rule would never fire.
func TestAlertsUseKnownMetrics(t *testing.T) {
	manual, err := os.ReadFile(manualFile)
	check(t, err)
	for _, file := range []string{alertsFile, dashboardFile} {
		text, err := os.ReadFile(file)
		check(t, err)
		for _, name := range regexp.MustCompile(`\b(kafka|weir)_\w+`).FindAllString(string(text), -1) {
			listed := regexp.MustCompile(`(?m)^\w+ +` + strings.TrimSuffix(name, "_bucket") + `(\{.*\})?$`)
			if !listed.Match(manual) {
				t.Errorf("%s: there is no metric %s", file, name)
			}
		}
	}
}

// dashboardQueries returns the queries of all panels and variables, as Grafana would send them.
func dashboardQueries(t *testing.T) (queries []string) {
	text, err := os.ReadFile(dashboardFile)
	var d struct {
		Panels     []struct{ Targets []struct{ Expr string } }
		Templating struct {
			List []struct{ Type, Query string }
		}
	}
	check(t, err, json.Unmarshal(text, &d))
	variables := strings.NewReplacer("$job", "weir", "$topic", ".+", "$__rate_interval", "1m")
	for _, v := range d.Templating.List {
		if v.Type == "query" {
			query := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).ReplaceAllString(v.Query, `count by ($2) ($1)`)
			queries = append(queries, variables.Replace(query))
		}
	}
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	if len(queries) <= len(d.Templating.List) {
		t.Fatal("the dashboard has no panels with queries")
	}
	return queries
}

// prometheus is the address of a running Prometheus.
type prometheus string

func startPrometheus(t *testing.T, c *cluster, rulesFile string) prometheus {
	rules, err := filepath.Abs(rulesFile)
	check(t, err)
	config := fmt.Sprintf("global: {scrape_interval: 3s, evaluation_interval: 1s}\nrule_files: [%q]\n", rules) +
		"scrape_configs:\n- job_name: weir\n  static_configs:\n"
	for _, n := range c.Nodes {
		config += fmt.Sprintf("  - targets: [%q]\n", n.Prop(metricsKey))
	}
	dir, p := t.TempDir(), prometheus(freeAddress(t))
	file := filepath.Join(dir, "prometheus.yml")
	check(t, os.WriteFile(file, []byte(config), 0o644))
	if out, err := exec.CommandContext(t.Context(), "promtool", "check", "config", file).CombinedOutput(); err != nil { // and the rules
		t.Fatalf("promtool, of the Debian package prometheus: %v\n%s", err, out)
	}
	var log strings.Builder
	cmd := exec.Command("prometheus", "--config.file="+file, "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address="+string(p))
	cmd.Stderr = &log
	check(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()); err != nil || t.Failed() {
			t.Errorf("prometheus: %v\n%s", err, &log)
		}
	})
	testnode.Until(t, time.Minute, "Prometheus scrapes all nodes", func() error { return p.hasData(fmt.Sprint("sum(up) == ", len(c.Nodes))) })
	return p
}

func (p prometheus) get(path string, data any) error {
	res, err := http.Get("http://" + string(p) + "/api/v1/" + path)
	if err != nil {
		return err
	}
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := errors.Join(json.NewDecoder(res.Body).Decode(&body), res.Body.Close()); err != nil || body.Error == "" {
		return err
	}
	return errors.New(body.Error)
}

// hasData returns an error unless a query returns at least one number.
func (p prometheus) hasData(query string) error {
	type sample struct{ Value [2]any }
	var data struct{ Result []sample }
	if err := p.get("query?query="+url.QueryEscape(query), &data); err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	if !slices.ContainsFunc(data.Result, func(s sample) bool { return s.Value[1] != "NaN" }) {
		return fmt.Errorf("%s: no data", query)
	}
	return nil
}

func (p prometheus) rulesEvaluated() error {
	var data struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	if err := p.get("rules", &data); err != nil || len(data.Groups) == 0 {
		return errors.Join(err, errors.New("no rules are loaded"))
	}
	for _, r := range data.Groups[0].Rules {
		if r.Health != "ok" {
			return fmt.Errorf("%s is %s: %s", r.Name, r.Health, r.LastError)
		}
	}
	return nil
}
