package source

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// host is a broker that lists itself as broker 1 at "one:9092".
type host struct {
	cluster    string
	fetch      int16
	advertised string
	throttleMs int32
	life       int
	requests   []kmsg.Key
}

type hostConn struct {
	*host
	opened int
}

func (c hostConn) Close() {}

func (c hostConn) MaxVersion(key kmsg.Key) int16 {
	if key == kmsg.Fetch {
		return c.fetch
	}
	return 9
}

func (c hostConn) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.opened != c.life {
		return nil, io.EOF
	}
	c.requests = append(c.requests, kmsg.Key(req.Key()))
	if m, ok := req.(*kmsg.MetadataRequest); !ok {
		return &kmsg.ListGroupsResponse{Version: 4, ThrottleMillis: c.throttleMs}, nil
	} else if m.AllowAutoTopicCreation {
		return nil, errors.New("a mirror must not create topics")
	}
	return &kmsg.MetadataResponse{ClusterID: &c.cluster, Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: c.advertised, Port: 9092}}}, nil
}

func newHost(cluster string) *host { return &host{cluster: cluster, fetch: 11, advertised: "one"} }

func newClient(hosts map[string]*host, pinned string) *Client {
	return New(Options{
		Bootstrap: []string{"dead:9092", "seed:9092"}, ClusterID: pinned, OwnClusterID: "own", Timeout: time.Minute, Clock: clock.System{},
		Dial: func(_ context.Context, to Endpoint) (Conn, error) {
			if h := hosts[to.Address]; h != nil {
				return hostConn{h, h.life}, nil
			}
			return nil, io.ErrClosedPipe
		},
	})
}

func TestRefusesWhatIsNotTheSource(t *testing.T) {
	for want, h := range map[error]*host{
		ErrSelf: newHost("own"), ErrOtherCluster: newHost("other"), ErrTooOld: {cluster: "source", fetch: 3},
	} {
		if _, err := newClient(map[string]*host{"seed:9092": h}, "source").Metadata(t.Context(), nil); !errors.Is(err, want) || !Lasting(err) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestEveryConnectionIsChecked(t *testing.T) {
	other := newHost("other")
	c := newClient(map[string]*host{"seed:9092": newHost("source"), "one:9092": other}, "")
	_, shared := c.Do(t.Context(), 1, kmsg.NewPtrListGroupsRequest())
	_, bulk := c.Open(t.Context(), 1)
	if !errors.Is(shared, ErrOtherCluster) || !errors.Is(bulk, ErrOtherCluster) || c.ClusterID() != "source" || len(other.requests) != 2 {
		t.Fatalf("%v; %v; pinned %q; requests %v", shared, bulk, c.ClusterID(), other.requests)
	}
}

func TestTextOfTheSourceStaysText(t *testing.T) {
	h := newHost("source")
	h.advertised = "one\nlevel=ERROR" + strings.Repeat("x", 10_000)
	_, err := newClient(map[string]*host{"seed:9092": h}, "").Metadata(t.Context(), nil)
	if err == nil || strings.Contains(err.Error(), "\n") || len(err.Error()) > 500 {
		t.Fatalf("%q", err)
	}
}

func TestReplacesAnIdleConnectionAndObeysQuotas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost("source")
		h.throttleMs = 7000
		c, began := newClient(map[string]*host{"seed:9092": h, "one:9092": h}, ""), time.Now()
		defer c.Close()
		for range 2 {
			if _, err := c.Do(t.Context(), 1, kmsg.NewPtrListGroupsRequest()); err != nil {
				t.Fatal(err)
			}
			h.life++
		}
		if waited := time.Since(began); waited != 7*time.Second {
			t.Fatalf("waited %v", waited)
		}
	})
}
