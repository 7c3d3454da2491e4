// Command gaps is the driver of the Go libraries. test/harness/gauge describes its arguments, input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

var (
	servers     = strings.Split(os.Args[2], ",")
	retryLonger = slices.Contains(os.Args[3:], "retry=longer") // than the libraries do by default
)

// command is a line of input.
type command struct {
	verb, client, topic string
	partition           int32
	key, value          string
	group               string
}

// library opens clients, each of which is one function.
type library struct {
	openProducer     func() (send func(command), err error)
	openTransactions func(id string) (transact func(command) error, err error)
	openConsumer     func(group string, topics []string, fromStart bool) (poll func(context.Context) error)
	openAdmin        func() (lookUp, error)
}

// lookUp describes a topic, and reads a group's offsets and the end offsets.
type lookUp func(ctx context.Context, topic, group string) error

// client holds the producer or the admin client of one name.
type client struct {
	library
	mu       sync.Mutex
	send     func(command)
	transact func(command) error
	lookUp   lookUp
}

func main() {
	l := map[string]library{
		"franz-go": {openFranzProducer, openFranzTransactions, openFranzConsumer, openFranzAdmin},
		"Sarama":   {openSaramaProducer, openSaramaTransactions, openSaramaConsumer, openSaramaAdmin},
		"kafka-go": {openKafkaGoProducer, nil, openKafkaGoConsumer, openKafkaGoAdmin},
	}[os.Args[1]]
	clients := map[string]*client{}
	queues := map[[2]string]chan command{}
	say("ready")
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		c := parseCommand(in.Text())
		if c.verb == "consume" || c.verb == "reread" {
			go l.consume(c)
			continue
		}
		if clients[c.client] == nil {
			clients[c.client] = &client{library: l}
		}
		key := [2]string{c.client, c.topic}
		if queues[key] == nil {
			queues[key] = make(chan command, 4096)
			go clients[c.client].serve(queues[key])
		}
		queues[key] <- c
	}
}

func parseCommand(line string) command {
	words := strings.Fields(line)
	c := command{verb: words[0], client: words[1], topic: words[2]}
	switch c.verb {
	case "consume", "reread":
	case "lookup":
		c.group = words[3]
	default:
		c.partition = int32(must(strconv.Atoi(words[3])))
		c.key, c.value = words[4], words[5]
	}
	return c
}

func (l library) consume(c command) {
	poll := l.openConsumer(c.client, strings.Split(c.topic, ","), c.verb == "reread")
	for {
		if err := poll(context.Background()); err != nil {
			say(c.client, "error", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func (cl *client) serve(queue <-chan command) {
	for c := range queue {
		if c.verb == "lookup" {
			c.reportLookup(cl.runLookup(c))
			continue
		}
		if c.verb == "commit" || c.verb == "abort" {
			c.report(cl.runTransaction(c))
			continue
		}
		if err := cl.connect(); err != nil {
			c.report(err)
			continue
		}
		cl.send(c)
	}
}

func (cl *client) connect() (err error) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if cl.send == nil {
		cl.send, err = cl.openProducer()
	}
	return err
}

func (cl *client) runTransaction(c command) (err error) {
	if cl.transact == nil {
		cl.transact, err = cl.openTransactions(c.client)
		if err != nil {
			return err
		}
	}
	err = cl.transact(c)
	if err != nil {
		cl.transact = nil
	}
	return err
}

// runLookup keeps the admin client after an error, as a long-lived monitor does.
func (cl *client) runLookup(c command) (err error) {
	if cl.lookUp == nil {
		cl.lookUp, err = cl.openAdmin()
		if err != nil {
			return err
		}
	}
	return cl.lookUp(context.Background(), c.topic, c.group)
}

func (c command) reportLookup(err error) {
	if err != nil {
		say(c.client, "error", err)
	} else {
		say(c.client, "found")
	}
}

func (c command) report(err error) {
	if err != nil {
		say(c.client, "failed", c.partition, c.value, err)
	} else {
		say(c.client, "acked", c.partition, c.value)
	}
}

func say(words ...any) {
	fmt.Println(strings.Join(strings.Fields(fmt.Sprintln(words...)), " "))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
