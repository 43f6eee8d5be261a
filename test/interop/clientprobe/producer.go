// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var errScripted = errors.New("scripted")

// queueOf selects the queues of messages that are sent asynchronously to a given queue.
var queueOf sync.Map // *client.Message to client.Queue

func runProducer(servers client.Option, o options) {
	all := []client.ProducerOption{servers, o.common(), client.ProducerGroup(o.get("group", "PG")), client.TryTimeout(o.millis("maxPerTry"))}
	if o["fault"] != "true" {
		all = append(all, client.FaultTolerance(nil))
	}
	for key, value := range o {
		n := o.number(key)
		switch key {
		case "timeout":
			all = append(all, client.SendTimeout(o.millis(key)))
		case "retries":
			all = append(all, client.SendRetries(n))
		case "retryNotStored":
			if value == "true" {
				all = append(all, client.RetryNotDurable())
			}
		case "compressOver":
			all = append(all, client.CompressOver(n))
		case "compressType":
			all = append(all, client.CompressWith(map[string]client.Compression{"ZLIB": client.Zlib, "LZ4": client.LZ4, "ZSTD": client.Zstd}[value]))
		case "maxSize":
			all = append(all, client.MaxMessageBytes(n))
		case "topicQueues":
			all = append(all, client.NewTopicQueues(n))
		case "createKey":
			all = append(all, client.TopicTemplate(value))
		case "check":
			all = append(all, client.CheckTransaction(func(_ context.Context, m *client.Received) (bool, error) {
				report(event{"event": "check", "id": m.Property("UNIQ_KEY"), "topic": m.Topic})
				err := decide(value)
				if errors.Is(err, errScripted) {
					return false, nil
				}
				return err == nil, err
			}))
		}
	}
	p, err := client.NewProducer(all...)
	if err != nil {
		report(event{"event": "notStarted", "text": err.Error()})
		return
	}
	report(event{"event": "started"})
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		words := strings.Fields(in.Text())
		if len(words) == 0 {
			continue
		}
		if words[0] == "stop" {
			break
		}
		send(p, parseOptions(words[1:]))
	}
	_ = p.Close()
	report(event{"event": "stopped"})
}

// decide returns the result of a local transaction.
func decide(outcome string) error {
	switch outcome {
	case "commit":
		return nil
	case "rollback":
		return errScripted
	case "throw":
		panic("scripted")
	}
	return client.ErrUndecided
}

func newMessage(o options) *client.Message {
	body := bytes.Repeat([]byte("x"), o.number("bytes"))
	if len(body) == 0 && o["empty"] == "" {
		body = []byte(o.get("text", "hello"))
	}
	m := &client.Message{
		Topic: o.get("topic", "T"), Body: body, Tag: o["tags"], Flag: int32(o.number("flag")), NoWait: o["wait"] == "false", Properties: map[string]string{},
	}
	if key := o["keys"]; key != "" {
		m.Keys = []string{key}
	}
	switch {
	case o["delay"] != "":
		m.Delivery = client.Level(o.number("delay"))
	case o["delaySeconds"] != "":
		m.Delivery = client.After(time.Duration(o.number("delaySeconds")) * time.Second)
	case o["deliverAt"] != "":
		m.Delivery = client.At(time.UnixMilli(int64(o.number("deliverAt"))))
	}
	for key, value := range o {
		if name, ok := strings.CutPrefix(key, "prop."); ok {
			m.Properties[name] = value
		}
	}
	return m
}

// send executes the command send and reports the result.
func send(p *client.Producer, o options) {
	begin, ctx := time.Now(), context.Background()
	if o["within"] != "" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.millis("within"))
		defer cancel()
	}
	m := newMessage(o)
	m.ShardingKey = o["hash"]
	switch {
	case o["mode"] == "oneway":
		if err := p.SendOneway(ctx, m); err != nil {
			failed(o, err, begin)
			return
		}
		sent("ONEWAY", client.SendResult{}, begin)
	case o["mode"] == "async":
		done := make(chan struct{})
		p.SendAsync(context.Background(), m, func(r client.SendResult, err error) {
			defer close(done)
			finished(o, r, err, begin)
		})
		<-done
	case o["tx"] != "":
		sendInTransaction(ctx, p, o, m, begin)
	case o["ask"] != "":
		r, err := p.Request(ctx, m)
		if err != nil {
			failed(o, err, begin)
			return
		}
		report(event{"event": "sent", "status": "ANSWERED", "text": string(r.Body), "ms": time.Since(begin).Milliseconds()})
	case o["many"] != "":
		batch := []*client.Message{m}
		for range o.number("many") - 1 {
			batch = append(batch, newMessage(o))
		}
		results, err := p.SendBatch(ctx, batch)
		var r client.SendResult
		if len(results) > 0 {
			r = results[0]
			var ids []string // RocketMQ's result has the ids of all messages
			for _, one := range results {
				ids = append(ids, one.ID)
			}
			r.ID = strings.Join(ids, ",")
		}
		finished(o, r, err, begin)
	case o["queue"] != "":
		broker, id, _ := strings.Cut(o["queue"], ":")
		r, err := p.SendTo(ctx, client.Queue{Topic: m.Topic, Broker: broker, ID: parseOptions([]string{"id=" + id}).number("id")}, m)
		finished(o, r, err, begin)
	default:
		r, err := p.Send(ctx, m)
		finished(o, r, err, begin)
	}
}

func sendInTransaction(ctx context.Context, p *client.Producer, o options, m *client.Message, begin time.Time) {
	defer func() {
		if r := recover(); r != nil {
			failed(o, fmt.Errorf("the local transaction panicked: %v", r), begin)
		}
	}()
	r, err := p.SendInTransaction(ctx, m, func(context.Context) error {
		report(event{"event": "local"})
		return decide(o["tx"])
	})
	if errors.Is(err, errScripted) || errors.Is(err, client.ErrUndecided) {
		err = nil // SendInTransaction returns the result of the local transaction
	}
	finished(o, r, err, begin)
}

func finished(o options, r client.SendResult, err error, begin time.Time) {
	switch code := client.CodeOf(err); code {
	case 0:
		sent("SEND_OK", r, begin)
	case client.CodeFlushDiskTimeout, client.CodeFlushSlaveTimeout, client.CodeSlaveNotAvailable:
		sent(protocol.ResponseName(int32(code)), r, begin)
	default:
		failed(o, err, begin)
	}
}

func sent(status string, r client.SendResult, begin time.Time) {
	report(event{
		"event": "sent", "status": status, "queue": fmt.Sprintf("%s:%d", r.Queue.Broker, r.Queue.ID), "msgId": r.ID, "offsetMsgId": r.OffsetID,
		"ms": time.Since(begin).Milliseconds(),
	})
}

// retried holds the response codes after which RocketMQ's client gives up with an exception of its own, and not with that of
// the broker.
var retried = []client.Code{1, 2, 14, 16, 17, 204, 205}

// failed reports an error. Package client has one type of errors; kind is the type of exception that the Java client throws
// in the same situation.
func failed(o options, err error, begin time.Time) {
	e := event{"event": "failed", "kind": "other", "text": err.Error(), "ms": time.Since(begin).Milliseconds()}
	if failure := (*client.Error)(nil); errors.As(err, &failure) {
		e["kind"], e["code"] = "client", int32(failure.Code)
		given := o["queue"] != "" || o["hash"] != "" || o["mode"] == "async"
		retries := strings.Contains(err.Error(), " times, last attempt: ")
		switch {
		case failure.Code == client.CodeNoNameServer: // IllegalStateException
			e["kind"] = "other"
			delete(e, "code")
		case failure.Code == client.CodeTimeout && !retries && o["mode"] != "async": // RemotingTimeoutException
			e["kind"] = "remoting"
			delete(e, "code")
		case failure.Code == client.CodeNoReply:
			e["kind"] = "requestTimeout"
		case failure.Addr != "" && failure.Err == nil && (given || !slices.Contains(retried, failure.Code)):
			e["kind"] = "broker"
		}
	}
	report(e)
}
