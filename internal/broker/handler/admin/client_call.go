// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Requests that the broker forwards to consumers. GET_CONSUMER_RUNNING_INFO (307) and CONSUME_MESSAGE_DIRECTLY (309) go to one
// member of a group. INVOKE_BROKER_TO_GET_CONSUMER_STATUS (223) goes to all members, as GET_CONSUMER_STATUS_FROM_CLIENT (221).

package admin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Timeouts for the response of a member. No goroutine waits for it.
const (
	memberCallTimeout   = 10 * time.Second
	memberStatusTimeout = 5 * time.Second
)

// ClientCallHandler serves the requests above.
type ClientCallHandler struct {
	state.Core
	Config *config.Live[brokerconfig.Config]
}

// RunningInfo serves protocol.GetConsumerRunningInfo.
func (h *ClientCallHandler) RunningInfo(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerClientHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	client, _ := h.find(&req) // forward reports the error.
	if assignee, ok := client.Conn.(group.Assignee); ok {
		return handler.JSON(h.assignedInfo(req.ConsumerGroup, assignee)), nil
	}
	return h.forward(x, &req, x.Request.Fields, x.Request.Body)
}

// assignedInfo returns what the broker knows about a member of a coordinated group, which cannot be asked. It knows
// only the offsets in its own queues.
func (h *ClientCallHandler) assignedInfo(name string, member group.Assignee) *protocol.ConsumerRunningInfo {
	info := &protocol.ConsumerRunningInfo{
		MQTable:    map[protocol.MessageQueue]protocol.ProcessQueueInfo{},
		Properties: map[string]string{protocol.PropConsumeType: string(protocol.ConsumeActively)},
	}
	if c := h.Members.Consumers(name); c != nil {
		info.SubscriptionSet = slices.Collect(maps.Values(c.Subscriptions))
	}
	own := h.Config.Load().Identity.Name
	for _, set := range member.Queues() {
		for _, id := range set.IDs {
			queue := protocol.MessageQueue{Topic: set.Topic, BrokerName: set.Broker, QueueID: id}
			committed, known := h.Offsets.Query(set.Topic, name, id)
			if !known || set.Broker != own {
				committed = protocol.NoOffset
			}
			info.MQTable[queue] = protocol.ProcessQueueInfo{CommitOffset: committed}
		}
	}
	return info
}

// ConsumeDirectly adds the stored message and the system flags of topic and group to the request.
func (h *ClientCallHandler) ConsumeDirectly(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerClientHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	added := map[string]string{"brokerName": h.Config.Load().Identity.Name}
	if t := h.Topics.Get(req.Topic); t != nil {
		added["topicSysFlag"] = strconv.Itoa(int(t.TopicSysFlag))
	}
	if g := h.Groups.Get(req.ConsumerGroup); g != nil {
		added["groupSysFlag"] = strconv.Itoa(int(g.GroupSysFlag))
	}
	var fields header.Fields
	for _, f := range x.Request.Fields {
		if _, replaced := added[string(f.Key)]; !replaced {
			fields = append(fields, f)
		}
	}
	for key, value := range added {
		fields.Add(key, value)
	}
	if _, err := h.find(&req); err != nil {
		return nil, err
	}
	_, at, err := message.ParseOffsetID(req.MsgID)
	if err != nil {
		return nil, fmt.Errorf("msgId: %w", err)
	}
	record, err := h.Store.View(at)
	if err != nil {
		return nil, fmt.Errorf("message %s: %w", req.MsgID, err)
	}
	return h.forward(x, &req, fields, record)
}

// find returns the member that the request names.
func (h *ClientCallHandler) find(req *protocol.ConsumerClientHeader) (group.Client, error) {
	var client group.Client
	found := false
	if consumers := h.Members.Consumers(req.ConsumerGroup); consumers != nil {
		client, found = consumers.Find(req.ClientID)
	}
	switch {
	case !found:
		return client, protocol.Errorf(protocol.SystemError, "The Consumer <%s> <%s> not online", req.ConsumerGroup, req.ClientID)
	case client.Version < protocol.V3_1_8Snapshot:
		return client, protocol.Errorf(protocol.SystemError, "The Consumer <%s> Version <%s> too low to finish, please upgrade it to V3_1_8_SNAPSHOT",
			req.ClientID, protocol.VersionName(client.Version))
	}
	return client, nil
}

// forward sends the request to the member and, later, its response to the caller. It does not block.
func (h *ClientCallHandler) forward(x *remoting.Exchange, req *protocol.ConsumerClientHeader, fields header.Fields, body []byte) (*remoting.Command, error) {
	client, err := h.find(req)
	if err != nil {
		return nil, err
	}
	reply := x.ReplyTo()
	clients.CallClient(client.Conn, &remoting.Command{Code: x.Request.Code, Fields: router.WithoutSignature(fields), Body: body}, memberCallTimeout, func(answer *remoting.Command, err error) {
		switch {
		case errors.Is(err, remoting.ErrTimeout):
			answer = failure(protocol.ConsumeMsgTimeout, "consumer <%s> <%s> Timeout: %v", req.ConsumerGroup, req.ClientID, err)
		case err != nil:
			answer = failure(protocol.SystemError, "invoke consumer <%s> <%s> Exception: %v", req.ConsumerGroup, req.ClientID, err)
		default:
			answer = &remoting.Command{Code: answer.Code, Remark: answer.Remark, Fields: answer.Fields, Body: answer.Body}
		}
		reply.Send(answer)
	})
	return nil, nil
}

func failure(code int32, format string, a ...any) *remoting.Command {
	return &remoting.Command{Code: code, Remark: fmt.Sprintf(format, a...)}
}

// Status returns the offsets of all members of a group, or of the member that the request names. Members that do not respond are
// left out.
func (h *ClientCallHandler) Status(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ConsumerStatusHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	consumers := h.Members.Consumers(req.Group)
	if consumers == nil {
		return nil, protocol.Errorf(protocol.SystemError, "No Any Consumer online in the consumer group: [%s]", req.Group)
	}
	for _, m := range consumers.Members {
		if m.Version < protocol.V3_0_7Snapshot {
			return nil, tooOld(m.Version)
		}
	}
	only := ""
	if req.ClientAddr != nil {
		only = *req.ClientAddr
	}
	members := consumers.Members
	if only != "" {
		members = nil
		for _, m := range consumers.Members {
			if m.ID == only {
				members = append(members, m)
			}
		}
	}
	collector := &statusCollector{reply: x.ReplyTo(), waiting: len(members) + 1, responses: map[string][]byte{}}
	for _, m := range members {
		clients.CallClient(m.Conn, &remoting.Command{
			Code: protocol.GetConsumerStatusFromClient, Header: header.Of(protocol.ConsumerStatusHeader{Topic: req.Topic, Group: req.Group}),
		}, memberStatusTimeout, func(answer *remoting.Command, err error) {
			if err != nil || answer.Code != protocol.Success {
				answer = &remoting.Command{}
			}
			collector.add(m.ID, answer.Body)
		})
	}
	collector.add("", nil) // all requests are sent
	return nil, nil
}

// statusCollector collects the responses of members and sends the result when all have responded or timed out. No goroutine waits
// for them, so that slow members do not block the pool.
type statusCollector struct {
	reply remoting.ReplyTo

	mu        vsync.Mutex
	waiting   int
	responses map[string][]byte // by client id
}

// add stores the response of a member; nil if there is none. It runs on the goroutine that reads the member's connection.
func (g *statusCollector) add(clientID string, body []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(body) > 0 {
		g.responses[clientID] = body
	}
	if g.waiting--; g.waiting == 0 {
		go g.send()
	}
}

func (g *statusCollector) send() {
	body := protocol.ConsumerStatus{
		ConsumerTable: map[string]map[protocol.MessageQueue]int64{}, MessageQueueTable: map[protocol.MessageQueue]int64{},
	}
	for id, response := range g.responses {
		var status protocol.ConsumerStatus
		if javajson.Unmarshal(response, &status) == nil && status.MessageQueueTable != nil {
			body.ConsumerTable[id] = status.MessageQueueTable
		}
	}
	g.reply.Send(handler.JSON(body))
}
