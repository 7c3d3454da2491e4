package sim

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
)

// checkRequest sees a request between nodes when it is sent.
func (c *conn) checkRequest(h wire.Header, body []byte) {
	switch w, key := c.from.w, kmsg.Key(h.Key); {
	case key == kmsg.WriteTxnMarkers:
		for _, m := range w.decode(h, body).(*kmsg.WriteTxnMarkersRequest).Markers {
			w.check.sendsMarker(c.from, m)
		}
	case key == kmsg.Produce && w.set.Shares:
		w.check.shares.disturbLetters(c.from, c.to.n)
	case key == kmsg.Fetch && purpose(c.key.kind) == copyKind && !strings.HasSuffix(*h.ClientID, "-0"):
		w.count.ExtraFetches++
	}
}

func (w *World) decode(h wire.Header, body []byte) kmsg.Request {
	req, err := wire.ReadRequest(h, body)
	w.must(err)
	return req
}

// checkResponse sees a response between nodes when it is sent.
func (c *conn) checkResponse(h wire.Header, body []byte, res wire.Response) {
	n, w := c.to.n, c.to.n.w
	if f, ok := res.(*wire.FetchResponse); ok && c.to.listener.Port == controllerPort {
		n.disturbMetadata(f.Topics[0].Partitions[0].Regions)
	} else if ok && purpose(c.key.kind) == copyKind {
		c.countFetch(f)
	} else if ok && c.from.id == backupHost {
		n.noteServedByDeposed(f)
	}
	m, _ := res.(wire.Message)
	switch r := m.Response.(type) {
	case *kmsg.VoteResponse:
		if len(r.Topics) > 0 && r.Topics[0].Partitions[0].VoteGranted {
			vote, _ := rpc.DecodeRequest(w.decode(h, body), w.clusterID())
			w.check.voted(n, vote.(kraft.VoteRequest))
		}
	case *kmsg.AlterPartitionResponse:
		w.check.altered(w.decode(h, body).(*kmsg.AlterPartitionRequest), r)
	case *kmsg.ApiVersionsResponse:
		if c.from.w != w {
			w.side.limitVersions(r)
		}
	}
}

// disturbMetadata may kill a leader of the quorum that is about to send these records.
func (n *node) disturbMetadata(regions []vfs.Region) {
	raw := n.readRegions(regions)
	n.tempt(raw)
	n.hasten(raw)
}

func (c *conn) countFetch(res *wire.FetchResponse) {
	count := &c.from.w.count
	if res.SessionID != 0 && res.SessionID == c.session {
		count.Incremental++
	}
	c.session = res.SessionID
	for _, t := range res.Topics {
		for i := range t.Partitions {
			if t.Partitions[i].DivergingEpoch.EndOffset >= 0 {
				count.Truncations++
			}
		}
	}
}
