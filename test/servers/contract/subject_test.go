// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// subject is a topic with one queue and a consumer group, both of the same name, at the present master.
type subject struct {
	*cluster
	name       string
	attributes string
	concurrent bool   // its steps run in goroutines of their own, which a failure ends. Otherwise a failure ends the test
	saved      fields // by a change, for the checks
}

// fields are those of the header of a request.
type fields map[string]any

func request(code int32, f fields) *remoting.Command {
	req := &remoting.Command{Code: code}
	for name, value := range f {
		req.Fields.Add(name, fmt.Sprint(value))
	}
	return req
}

func (s *subject) check(err error) {
	if s.t.Helper(); err != nil {
		s.t.Errorf("%s: %v", s.name, err)
		if s.concurrent {
			runtime.Goexit()
		}
		s.t.FailNow()
	}
}

func differs(what, want, got string) error {
	if got != want {
		return fmt.Errorf("%s: %.200q, want %q", what, got, want)
	}
	return nil
}

func (s *subject) is(what, want, got string) {
	s.t.Helper()
	s.check(differs(what, want, got))
}

func (s *subject) becomes(what, want string, get func() string) {
	s.t.Helper()
	s.check(retry(func() error { return differs(what, want, get()) }))
}

// request returns a request that names the topic, its queue and the group.
func (s *subject) request(code int32, more fields) *remoting.Command {
	all := fields{"topic": s.name, "queueId": 0, "consumerGroup": s.name, "group": s.name, "groupName": s.name, "producerGroup": s.name}
	maps.Copy(all, more)
	return request(code, all)
}

// call sends such a request. Like a client, it repeats a request for which the broker is not ready.
func (s *subject) call(code int32, more fields, body ...byte) (resp *remoting.Command) {
	s.t.Helper()
	s.check(retry(func() (err error) {
		req := s.request(code, more)
		req.Body = body
		if resp, err = s.admin.Call(s.t.Context(), s.master.Addr, req); err == nil && resp.Code == protocol.ServiceNotAvailable {
			err = errors.New(resp.Remark)
		}
		return err
	}))
	return resp
}

// ask is call for a request that has to succeed.
func (s *subject) ask(code int32, more fields, body ...byte) *remoting.Command {
	s.t.Helper()
	resp, err := admin.SuccessOf(s.call(code, more, body...), nil)
	s.check(err)
	return resp
}

// mentions returns "true" if the body of the response to a request contains a text, and otherwise "false".
func (s *subject) mentions(text string, code int32, more fields, body ...byte) string {
	s.t.Helper()
	return strconv.FormatBool(bytes.Contains(s.ask(code, more, body...).Body, []byte(text)))
}

func (s *subject) createTopic() { s.setTopic(1, s.attributes) }

func (s *subject) setTopic(queues int, attributes string) {
	s.ask(protocol.UpdateAndCreateTopic, topicFields(s.name, queues, attributes))
}

func topicFields(name string, queues int, attributes string) fields {
	return fields{
		"defaultTopic": protocol.TopicDefault, "readQueueNums": queues, "writeQueueNums": queues, "perm": protocol.PermReadWrite,
		"topicFilterType": protocol.SingleTag, "topicSysFlag": 0, "order": false, "attributes": attributes, "topic": name,
	}
}

func (s *subject) create() {
	s.createTopic()
	s.ask(protocol.UpdateAndCreateSubscriptionGroup, nil, groupadmin.GroupRequest(protocol.NewSubscriptionGroupConfig(s.name)).Body...)
}

// createLane gives the group a consumer lane for the messages with env=canary.
func (s *subject) createLane() {
	c := protocol.NewSubscriptionGroupConfig(s.name + "-lane")
	c.Attributes = map[string]string{"+lane.of": s.name, "+lane.filter": "env = 'canary'", "+lane.fallback": "never"}
	s.ask(protocol.UpdateAndCreateSubscriptionGroup, nil, groupadmin.GroupRequest(c).Body...)
}

// send sends a message with properties of the form NAME=VALUE, and returns the header of the response.
func (s *subject) send(body string, properties ...string) header.Fields {
	s.t.Helper()
	return s.ask(protocol.SendMessage, sendFields(properties...), []byte(body)...).Fields
}

func sendFields(properties ...string) fields {
	var text []byte
	f := fields{"defaultTopic": protocol.TopicDefault, "defaultTopicQueueNums": 1, "sysFlag": 0, "bornTimestamp": time.Now().UnixMilli(), "flag": 0}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		if text = message.AppendProperty(text, name, value); name == "TRAN_MSG" {
			f["sysFlag"] = message.TransactionPrepared
		}
	}
	f["properties"] = string(text)
	return f
}

func (s *subject) sendAll(bodies string) {
	for body := range strings.FieldsSeq(bodies) {
		s.send(body, "KEYS="+body[:1])
	}
}

func pullFields(offset any) fields {
	return fields{
		"queueOffset": offset, "maxMsgNums": 32, "sysFlag": protocol.PullSubscription, "commitOffset": 0, "suspendTimeoutMillis": 0,
		"subscription": "*", "subVersion": 0, "expressionType": "TAG",
	}
}

func (s *subject) pull(offset any, more fields) *remoting.Command {
	f := pullFields(offset)
	maps.Copy(f, more)
	return s.call(protocol.PullMessage, f)
}

// bodies returns the bodies of records, separated by spaces.
func (s *subject) bodies(records []byte) string {
	all, err := message.DecodeAll(records)
	s.check(err)
	var bodies []string
	for _, r := range all {
		bodies = append(bodies, string(r.Body))
	}
	return strings.Join(bodies, " ")
}

// messages returns the bodies of all messages of the topic.
func (s *subject) messages() string {
	var records []byte
	for offset := "0"; ; {
		resp := s.pull(offset, fields{"consumerGroup": protocol.GroupTools})
		next := resp.Fields.Text("nextBeginOffset")
		if next == "" {
			return resp.Remark
		}
		if next == offset {
			return s.bodies(records)
		}
		records, offset = append(records, resp.Body...), next
	}
}

// pop pops one message, and returns its body and the fields of its acknowledgement.
func (s *subject) pop(invisible, poll time.Duration) (body string, ack fields) {
	return s.popAs("", invisible, poll)
}

// popAs is pop for the member with a client id.
func (s *subject) popAs(member string, invisible, poll time.Duration) (body string, ack fields) {
	resp := s.call(protocol.PopMessage, fields{
		"queueId": -1, "maxMsgNums": 1, "invisibleTime": invisible.Milliseconds(), "pollTime": poll.Milliseconds(), "initMode": protocol.PopFromMin,
		"bornTime": time.Now().UnixMilli(), "memberId": member,
	})
	if resp.Code == protocol.PollingTimeout {
		return "", nil
	}
	s.is("response to a pop: "+resp.Remark, "SUCCESS", protocol.ResponseName(resp.Code))
	var head protocol.PopResponse
	var r message.Record
	_, err := message.DecodeRecord(resp.Body, &r, true)
	s.check(errors.Join(err, header.Decode(resp.Fields, &head)))
	checkpoint, _ := message.FindProperty(r.Properties, message.PropPopCK)
	m, err := head.Handle(s.master.Name, protocol.NotRetried, r.QueueID, r.QueueOffset, string(checkpoint))
	s.check(err)
	return string(r.Body), fields{"topic": m.Handle.StoredTopic(s.name, s.name), "offset": m.Handle.Offset, "extraInfo": m.Handle}
}

// popped pops one message for good, and returns its body.
func (s *subject) popped() string {
	body, _ := s.pop(time.Hour, 0)
	return body
}

// wakes checks that a request which waits for a message gets the next one at once.
func (s *subject) wakes(wait func(time.Duration) (body string)) {
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() {
		time.Sleep(100 * time.Millisecond)
		s.send("awaited")
	})
	began := time.Now()
	s.is("message for a waiting consumer", "awaited", wait(2*time.Second))
	s.is("time until then", "0s", time.Since(began).Truncate(500*time.Millisecond).String())
}

// beginTransaction sends a half message, and returns the fields of its commit.
func (s *subject) beginTransaction(body string) fields {
	sent := s.send(body, "TRAN_MSG=true", "PGROUP="+s.name, "UNIQ_KEY="+body)
	_, at, err := message.ParseOffsetID(sent.Text("msgId"))
	s.check(err)
	return fields{
		"tranStateTableOffset": sent.Text("queueOffset"), "commitLogOffset": at, "commitOrRollback": message.TransactionCommit,
		"fromTransactionCheck": false, "msgId": body, "transactionId": body,
	}
}

// locks returns "true" if a client gets the lock of the queue.
func (s *subject) locks(client string) string {
	body := fmt.Appendf(nil, `{"consumerGroup":%q,"clientId":%q,"mqSet":[{"brokerName":%q,"queueId":0,"topic":%[1]q}]}`, s.name, client, s.master.Name)
	return s.mentions(s.name, protocol.LockBatchMQ, nil, body...)
}

// end returns the offset of the next message of a topic.
func (s *subject) end(topic string) string {
	return s.ask(protocol.GetMaxOffset, fields{"topic": topic}).Fields.Text("offset")
}
