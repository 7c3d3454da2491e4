// Package verifiable holds the commands kafka-verifiable-producer and kafka-verifiable-consumer: test programs that tell of all
// they do as JSON, a line for each event, for other programs to check.
//
//	producer.go  numbers go to a topic
//	consumer.go  a member of a group reads them
package verifiable

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// events prints what happens.
type events struct {
	mu  sync.Mutex // one line at a time
	e   *cli.Env
	err error // the first line that could not be written
}

// say prints an event whose further fields are those of a struct, or nil.
func (s *events) say(name string, fields any) {
	head := struct {
		Timestamp int64  `json:"timestamp"`
		Name      string `json:"name"`
	}{time.Now().UnixMilli(), name}
	var b bytes.Buffer
	out := json.NewEncoder(&b)
	out.SetEscapeHTML(false)
	err := out.Encode(head)
	if err == nil && fields != nil {
		b.Truncate(b.Len() - len("}\n"))
		at := b.Len()
		if err = out.Encode(fields); err == nil {
			b.Bytes()[at] = ','
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		_, err = s.e.Stdout.Write(b.Bytes())
	}
	if s.err == nil {
		s.err = err
	}
}

// double is a number that is written as Java writes it.
type double float64

func (d double) MarshalJSON() ([]byte, error) { return []byte(cli.Decimal(float64(d), 64)), nil }

// command is what both tools do first: without flags they print their help.
func parse(e *cli.Env, s *cli.Argparse, args []string, oldConfig string) (*cli.Parsed, client.Properties, error) {
	if len(args) == 0 {
		s.Help(e.Stdout, e.Name)
		return nil, nil, cli.Exit(0)
	}
	p, err := s.Parse(e, args)
	if err != nil {
		return nil, nil, err
	}
	if p.Has(oldConfig) && p.Has("command-config") {
		return nil, nil, s.Refuse(p, "Options --"+oldConfig+" and --command-config are mutually exclusive.")
	}
	if p.Has(oldConfig) {
		e.KafkaOnly().Printf("Option --%s has been deprecated and will be removed in a future version. Use --command-config instead.\n", oldConfig)
	}
	file := p.Value("command-config") + p.Value(oldConfig)
	props, err := client.Load(file, nil)
	if err != nil {
		e.Hint("%v", err)
		return nil, nil, s.Refuse(p, file)
	}
	return p, props, nil
}

// javaClass is what Apache Kafka's clients call an error.
func javaClass(err error) string {
	const home = "class org.apache.kafka.common.errors."
	code := "KAFKA"
	var answer *client.Error
	var known *kerr.Error
	switch {
	case errors.As(err, &known):
		code = known.Message
	case errors.As(err, &answer):
		code = kerr.TypedErrorForCode(answer.Code).Message
	case errors.Is(err, context.DeadlineExceeded):
		code = kerr.RequestTimedOut.Message
	}
	switch code { // those whose class is called otherwise
	case kerr.MessageTooLarge.Message:
		return home + "RecordTooLargeException"
	case kerr.RequestTimedOut.Message:
		return home + "TimeoutException"
	case kerr.CorruptMessage.Message:
		return home + "CorruptRecordException"
	case kerr.NotLeaderForPartition.Message:
		return home + "NotLeaderOrFollowerException"
	}
	var b strings.Builder
	for _, word := range strings.Split(strings.TrimSuffix(strings.TrimSuffix(code, "_EXCEPTION"), "_FAILED"), "_") {
		b.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return home + b.String() + "Exception"
}
