package liverestore

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/backup"
	"weir/internal/backup/restoreplan"
	"weir/internal/base/clock"
	"weir/internal/base/meaning"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/survey"
)

// fakeBroker has its times counted from the start of the test.
type fakeBroker struct {
	isOld                            bool
	silentFrom, silentUntil, fenceAt time.Duration
}

// surveyFakes returns a session that has read a cluster of a healthy broker 0 and the others.
func surveyFakes(t *testing.T, others ...fakeBroker) *session {
	brokers := append([]fakeBroker{{}}, others...)
	began := time.Now()
	do := func(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
		b := brokers[max(id, 0)]
		if time.Since(began) >= b.silentFrom {
			clock.Sleep(ctx, clock.System{}, b.silentUntil-time.Since(began))
		}
		if describe, isDescribe := req.(*kmsg.DescribeConfigsRequest); isDescribe {
			return b.describe(describe), ctx.Err()
		}
		resp := &kmsg.MetadataResponse{}
		for i, b := range brokers {
			if b.fenceAt == 0 || time.Since(began) < b.fenceAt {
				resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(i)})
			}
		}
		return resp, nil
	}
	o := survey.Options{Do: do, Clock: clock.System{}, Timeout: 10 * time.Second, Wait: reportWait}
	s := &session{reader: survey.NewReader(o)}
	if err := s.readCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func (b fakeBroker) describe(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	values := map[string]string{mirror.StateKey: "1", mirror.StatusKey: "[]"}
	if !b.isOld {
		values[meaning.ReportSuperUser] = "true"
	}
	resp := &kmsg.DescribeConfigsResponse{}
	for _, asked := range req.Resources {
		row := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType}
		for _, key := range asked.ConfigNames {
			if value, isKnown := values[key]; isKnown {
				row.Configs = append(row.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value})
			}
		}
		resp.Resources = append(resp.Resources, row)
	}
	return resp
}

func TestGroupsMayRunOnlyBesideBrokersThatAreKnownToLetThemWait(t *testing.T) {
	slow := fakeBroker{silentUntil: 20 * time.Second}
	silent := fakeBroker{silentUntil: time.Hour}
	for name, test := range map[string]struct {
		brokers []fakeBroker
		want    string
	}{
		"current":      {[]fakeBroker{{}}, "<nil>"},
		"many slow":    {slices.Repeat([]fakeBroker{slow}, 20), "<nil>"},
		"fenced":       {[]fakeBroker{{silentUntil: time.Hour, fenceAt: 9 * time.Second}}, "<nil>"},
		"old":          {[]fakeBroker{{}, {isOld: true}}, "broker 2 is older than Weir 0.7"},
		"slow and old": {[]fakeBroker{{silentUntil: 20 * time.Second, isOld: true}}, "broker 1 is older than Weir 0.7"},
		"silent": {
			[]fakeBroker{slow, silent},
			"the release of broker 2 is unknown (no response within 10s: context deadline exceeded)",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := surveyFakes(t, test.brokers...).checkBrokers(t.Context())
			if fmt.Sprint(err) != test.want {
				t.Errorf("%s: got %v, want %s", name, err, test.want)
			}
		})
	}
}

func TestABrokerThatFallsSilentKeepsItsRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := surveyFakes(t, fakeBroker{silentFrom: time.Second, silentUntil: time.Hour})
		if err := s.checkBrokers(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := s.await(t.Context(), func() (bool, error) { return s.view.Brokers[1].Err != nil, nil }); err != nil {
			t.Fatal(err)
		}
		if err := s.checkBrokers(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestOnlyTheSameRestoreOfAnOlderReleaseIsContinued(t *testing.T) {
	point := backup.Summary{Number: 2, ClusterID: "old", Time: time.UnixMilli(9)}
	until := restoreplan.Until{Time: time.UnixMilli(5), Before: 1, After: 2}
	base := nameSource(point, restoreplan.Until{})
	for source, want := range map[string]bool{
		base + "-until-5": true, base + "-until-5-from-1": false, base + "-until-6": false, base: false,
	} {
		link := mirror.Link{Name: "restore-all", Counter: 1, SourceClusterID: source}
		finished := survey.Topic{Name: "t", Mirror: &mirror.Topic{Link: link.Name, SourceClusterID: source}}
		for name, view := range map[string]*survey.View{
			"unfinished": {State: mirror.Set{}.With(link.Edits()...)},
			"finished":   {Topics: []survey.Topic{finished}},
		} {
			s := &session{link: link.Name, view: view, until: until}
			if got := s.chooseUntil(point).IsLegacy(); got != want {
				t.Errorf("%s, %s: got %t", name, source, got)
			}
		}
	}
}
