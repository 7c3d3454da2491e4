package adminlog

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
)

func newLog() (*Log, *strings.Builder, *clock.Manual) {
	lines, c := new(strings.Builder), clock.NewManual(time.Unix(1e9, 0))
	return New(slog.New(slog.NewJSONHandler(lines, nil)), c), lines, c
}

func TestSecretsAreLeftOut(t *testing.T) {
	const secret = "hunter2"
	values := map[string]string{
		"plugin.unknown": secret, secret: "", "weir.mirror.source.east": secret, "listener.name.a.plain.sasl.jaas.config": secret,
		"sasl.oauthbearer.token.endpoint.url": "https://me:" + secret + "@idp.invalid", "ssl.keystore.location": "a ssl.key.password=" + secret,
	}
	for _, k := range config.Keys(config.ScopeBroker) {
		if k.Sensitive {
			values[k.Name], values["listener.name.a."+k.Name] = secret, secret
		}
	}
	l, lines, _ := newLog()
	const broker = kmsg.ConfigResourceTypeBroker
	for key, value := range values {
		l.Write(t.Context(), Client{}, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{
			{ResourceType: broker, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: &value}}},
		}}, &kmsg.AlterConfigsResponse{Resources: []kmsg.AlterConfigsResponseResource{{ResourceType: broker}}})
		l.Write(t.Context(), Client{}, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: broker, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}},
		}}, &kmsg.IncrementalAlterConfigsResponse{Resources: []kmsg.IncrementalAlterConfigsResponseResource{{ResourceType: broker}}})
	}
	raw := []byte(secret)
	l.Write(t.Context(), Client{}, &kmsg.CreateDelegationTokenRequest{}, &kmsg.CreateDelegationTokenResponse{TokenID: secret, HMAC: raw})
	l.Write(t.Context(), Client{}, &kmsg.RenewDelegationTokenRequest{HMAC: raw}, &kmsg.RenewDelegationTokenResponse{})
	l.Write(t.Context(), Client{}, &kmsg.ExpireDelegationTokenRequest{HMAC: raw}, &kmsg.ExpireDelegationTokenResponse{})
	l.Write(t.Context(), Client{}, &kmsg.AlterUserSCRAMCredentialsRequest{
		Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Salt: raw, SaltedPassword: raw}},
	}, &kmsg.AlterUserSCRAMCredentialsResponse{})
	const inBase64 = "aHVudGVy"
	if got := lines.String(); strings.Contains(got, secret) || strings.Contains(got, inBase64) || strings.Count(got, "=[hidden]") != 2*len(values) {
		t.Error(got)
	}
}

func TestReplacementSaysThatOtherConfigsAreDeleted(t *testing.T) {
	l, lines, _ := newLog()
	const topic = kmsg.ConfigResourceTypeTopic
	l.Write(t.Context(), Client{}, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{
		{ResourceType: topic, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("9")}}},
	}}, &kmsg.AlterConfigsResponse{Resources: []kmsg.AlterConfigsResponseResource{{ResourceType: topic}}})
	if !strings.Contains(lines.String(), "delete all, set retention.ms=9") {
		t.Error(lines)
	}
}

func commit(group string, partitions int, code int16) (*kmsg.OffsetCommitRequest, *kmsg.OffsetCommitResponse) {
	rows := slices.Repeat([]kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code}}, partitions)
	return &kmsg.OffsetCommitRequest{Group: group}, &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Topic: "t", Partitions: rows}}}
}

func TestTextIsEscapedAndBounded(t *testing.T) {
	l, lines, _ := newLog()
	text := strings.Repeat("a\n\u202e\u009b\xff", 5000)
	req, res := commit(text, 10_000, 0)
	l.Write(t.Context(), Client{ID: text}, req, res)
	if got := strings.TrimSpace(lines.String()); len(got) > 6000 || strings.ContainsAny(got, "\n\u202e\u009b") || !strings.Contains(got, " more") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}

func TestConsumersCommitsDoNotFloodTheLog(t *testing.T) {
	l, lines, now := newLog()
	send := func(port, times int, code int16, want int) {
		t.Helper()
		lines.Reset()
		for range times {
			req, res := commit("g", 3, code)
			l.Write(t.Context(), Client{Port: port}, req, res)
			now.Advance(time.Minute)
		}
		if got := strings.Count(lines.String(), "\n"); got != want {
			t.Errorf("%d lines, want %d", got, want)
		}
	}
	send(1, 10, kerr.CoordinatorLoadInProgress.Code, 0)
	send(1, 100, 0, seriesLines)
	send(2, 1, 0, 1)
	now.Advance(seriesPause)
	send(1, 1, 0, 1)

	lines.Reset()
	for port := range 2 * maxSeries {
		req, res := commit("g", 1, 0)
		l.Write(t.Context(), Client{Port: port}, req, res)
	}
	if got := strings.Count(lines.String(), "\n"); got != lineBurst || len(l.series) > maxSeries {
		t.Errorf("%d lines and %d series", got, len(l.series))
	}
}

func TestDailyWorkIsNotCovered(t *testing.T) {
	for _, req := range []kmsg.Request{
		&kmsg.OffsetCommitRequest{Generation: 1, MemberID: "m"}, &kmsg.WriteTxnMarkersRequest{}, &kmsg.ProduceRequest{},
		&kmsg.LeaveGroupRequest{Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}},
	} {
		if Covers(req, "broker-1-txn-marker-sender") || Covers(req, "broker-1-txn-markers") {
			t.Errorf("%T", req)
		}
	}
}

func TestStreamsPurgesDoNotFloodTheLog(t *testing.T) {
	for topic, want := range map[string]int{"app-counts-repartition": seriesLines, "orders": 100} {
		l, lines, now := newLog()
		done := kmsg.DeleteRecordsResponseTopic{Topic: topic, Partitions: make([]kmsg.DeleteRecordsResponseTopicPartition, 1)}
		for range 100 {
			l.Write(t.Context(), Client{}, &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: topic}}},
				&kmsg.DeleteRecordsResponse{Topics: []kmsg.DeleteRecordsResponseTopic{done}})
			now.Advance(30 * time.Second)
		}
		if got := strings.Count(lines.String(), "\n"); got != want {
			t.Errorf("%s: %d lines, want %d", topic, got, want)
		}
	}
}
