package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// transcriptFile holds what Apache Kafka 4.3.1 responds on two SASL_PLAINTEXT listeners with PLAIN and SCRAM-SHA-256:
// OPEN, and SHORT with connections.max.reauth.ms=3000. Each paragraph is one connection.
const transcriptFile = "testdata/sasl.txt"

func readTranscripts(t *testing.T) []string {
	text, err := os.ReadFile(transcriptFile)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n\n")
}

// replay performs the steps of a transcript and returns it with the results that it saw.
func replay(nc net.Conn, transcript string) string {
	lines := strings.Split(transcript, "\n")
	for i := 1; i < len(lines); i++ {
		step, _, _ := strings.Cut(lines[i], " ->")
		lines[i] = step + " -> " + perform(nc, step)
	}
	return strings.Join(lines, "\n")
}

func plainToken(name string) []byte {
	switch name {
	case "empty":
		return nil
	case "wrong":
		return []byte("\x00alice\x00not-the-secret")
	}
	return []byte("\x00" + name + "\x00" + name + "-secret")
}

// encodeStep returns the bytes of a step, and its request if it is one.
func encodeStep(step string) ([]byte, kmsg.Request) {
	words := append(strings.Fields(step), "", "")
	var req kmsg.Request
	switch words[0] {
	case "read":
		return nil, nil
	case "oversized":
		return []byte{0, 8, 0, 1, 0, 36, 0, 2}, nil
	case "raw":
		token := plainToken(words[1])
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(token))), token...), nil
	case "versions":
		req = &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
	case "handshake":
		req = &kmsg.SASLHandshakeRequest{Mechanism: words[2]}
	case "authenticate":
		req = &kmsg.SASLAuthenticateRequest{SASLAuthBytes: plainToken(words[2])}
	case "metadata":
		req = &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	}
	version, _ := strconv.Atoi(words[1])
	req.SetVersion(int16(version))
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, 1), req
}

func perform(nc net.Conn, step string) string {
	if text, ok := strings.CutPrefix(step, "sleep "); ok {
		millis, _ := strconv.Atoi(text)
		time.Sleep(time.Duration(millis) * time.Millisecond) // real time only against Kafka; otherwise under synctest
		return "done"
	}
	out, req := encodeStep(step)
	err := nc.SetDeadline(time.Now().Add(5 * time.Second))
	if err == nil && len(out) > 0 {
		_, err = nc.Write(out)
	}
	var size [4]byte
	if err == nil {
		_, err = io.ReadFull(nc, size[:])
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if err == nil {
		_, err = io.ReadFull(nc, frame)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "no response"
	case err != nil:
		return "closed"
	case req == nil:
		return fmt.Sprintf("token %q", frame)
	}
	return describeResponse(req, frame)
}

func describeResponse(req kmsg.Request, frame []byte) string {
	res := req.ResponseKind()
	if req.GetVersion() > req.MaxVersion() {
		res.SetVersion(0)
	}
	_, body, err := wire.ParseResponseHeader(frame, req.Key(), res.GetVersion())
	if err == nil {
		err = res.ReadFrom(body)
	}
	if err != nil {
		return fmt.Sprintf("unreadable %q", frame)
	}
	switch r := res.(type) {
	case *kmsg.ApiVersionsResponse:
		return codeName(r.ErrorCode)
	case *kmsg.SASLHandshakeResponse:
		return fmt.Sprint(codeName(r.ErrorCode), " ", slices.Sorted(slices.Values(r.SupportedMechanisms)))
	case *kmsg.SASLAuthenticateResponse:
		message := "null"
		if r.ErrorMessage != nil {
			message = strconv.Quote(*r.ErrorMessage)
		}
		return fmt.Sprintf("%s %s token %q lifetime %d", codeName(r.ErrorCode), message, r.SASLAuthBytes, r.SessionLifetimeMillis)
	case *kmsg.MetadataResponse:
		return fmt.Sprintf("%d brokers", len(r.Brokers))
	}
	return "unexpected"
}

func codeName(code int16) string {
	if code == 0 {
		return "NONE"
	}
	return kerr.TypedErrorForCode(code).Message
}
