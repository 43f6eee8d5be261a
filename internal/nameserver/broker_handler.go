// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/routing/topicplace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// brokerHandler handles the requests of brokers and about brokers: 103, 104, 106, 205, 322, 327, 901, 904.
type brokerHandler struct {
	metadata        *metadata.Store
	config          *config.Live[Config]
	table           *routeTable
	known           *knownGroups
	kv              *kvConfig
	unregistrations *unregisterQueue
	conns           *connections
	notify          func(*minIDChange)
	metrics         *metrics
	log             *slog.Logger
	open            string         // see Deps.Open
	mixing          faultlog.Fault // see warnIfMixing
	clashing        faultlog.Fault
}

// register registers a broker.
func (h *brokerHandler) register(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.RegisterBrokerRequest
	body, err := h.decodeRegistration(x, &q)
	if err != nil {
		h.metrics.registrations.WithLabelValues("bad").Inc()
		h.log.Warn("registration refused", "addr", x.Conn.RemoteAddr(), "broker", fmt.Sprintf("%.*s", maxName, q.BrokerName), "err", err)
		return nil, err
	}
	r := &registration{
		cluster: q.ClusterName, name: q.BrokerName, addr: q.BrokerAddr, id: q.BrokerID, haAddr: q.HAServerAddr,
		zone: q.ZoneName, acting: q.EnableActingMaster, body: body, conn: x.Conn.ID(), after: q.After, mapped: q.MappedAddr,
		namespaces: q.Namespaces,
	}
	if q.HeartbeatTimeoutMillis != nil {
		r.timeout = max(time.Duration(min(*q.HeartbeatTimeoutMillis, maxTimeout.Milliseconds()))*time.Millisecond, time.Millisecond)
	}
	cfg := h.config.Load()
	h.conns.put(x.Conn)
	got, err := h.table.register(r, cfg.Brokers.CompleteTopics || q.Complete, time.Now())
	if err != nil {
		h.metrics.registrations.WithLabelValues("refused").Inc()
		if err == errSingleTopic {
			h.log.Info("registration of a single topic refused: the broker has not registered its other topics yet", "broker", r.name, "id", r.id, "addr", r.addr)
		} else if _, clash := errors.AsType[*clashError](err); clash {
			h.clashing.Failed(h.log, slog.LevelWarn, "a broker is refused, because another cluster has its brokerName",
				"broker", r.name, "addr", r.addr, "cluster", r.cluster, "err", err, events.Health.Attr())
		} else {
			h.log.Warn("registration refused", "addr", x.Conn.RemoteAddr(), "broker", r.name, "id", r.id, "err", err)
		}
		refusal, _ := errors.AsType[*protocol.Error](err)
		return &remoting.Command{Code: refusal.Code, Remark: refusal.Remark, EmptyFields: true}, nil
	}
	h.reportRegistration(r, &got, x.Conn.RemoteAddr())
	h.warnIfMixing(r)
	h.known.add(r.name, r.cluster)
	if got.minID != nil && cfg.Brokers.NotifyMinID {
		h.notify(got.minID)
	}
	resp := &remoting.Command{
		Header:      header.Of(&protocol.RegisterBrokerResponse{MasterAddr: got.masterAddr, HAServerAddr: got.haAddr, Continued: got.continued, Mapped: r.mapped != ""}),
		EmptyFields: true,
	}
	h.table.reportNamespaces(resp, q.ClusterName)
	resp.Body = h.orderedTopics()
	return resp, nil
}

// orderedTopics returns the body of the response to a registration.
func (h *brokerHandler) orderedTopics() []byte {
	if !h.config.Load().Brokers.ReturnOrder {
		return nil
	}
	return h.kv.order()
}

// decodeRegistration decodes and checks the header and body of a registration.
func (h *brokerHandler) decodeRegistration(x *remoting.Exchange, q *protocol.RegisterBrokerRequest) (*protocol.RegisterBrokerBody, error) {
	req := &x.Request
	if err := header.Decode(req.Fields, q); err != nil {
		return nil, err
	}
	if err := checkNames(q.BrokerName, q.BrokerAddr, q.ClusterName, q.HAServerAddr, q.ZoneName, q.MappedAddr); err != nil {
		return nil, err
	}
	if q.BrokerName == "" || q.BrokerAddr == "" || q.ClusterName == "" {
		return nil, protocol.Errorf(protocol.SystemError, "brokerName, brokerAddr and clusterName must not be empty")
	}
	if q.BodyCRC32 != 0 && uint32(q.BodyCRC32) != message.BodyCRC(req.Body) {
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: "crc32 not match"}
	}
	body, err := protocol.DecodeRegisterBody(req.Body, req.Version, q.Compressed)
	if err != nil {
		return nil, err
	}
	return body, checkBody(body)
}

// maxFilterServers is the maximum size of the addresses of a broker's filter servers, in bytes. Each route to the broker
// contains them.
const maxFilterServers = 4 << 10

// checkBody returns an error if the registration would make routes or lists of topics too large for clients.
func checkBody(b *protocol.RegisterBrokerBody) error {
	if n := len(strings.Join(b.FilterServerList, ";")); n > maxFilterServers {
		return protocol.Errorf(protocol.SystemError, "the list of filter servers has %d bytes, at most %d are allowed", n, maxFilterServers)
	}
	for _, c := range b.Topics.TopicConfigTable {
		if err := checkNames(c.TopicName); err != nil {
			return err
		}
	}
	for name, m := range b.Topics.TopicQueueMappingInfoMap {
		if err := checkNames(name, m.Topic, m.Scope); err != nil {
			return err
		}
		if n := len(m.CurrIDMap); n > protocol.MaxQueues {
			return protocol.Errorf(protocol.SystemError, "the mapping of topic %s has %d queues, at most %d are allowed", name, n, protocol.MaxQueues)
		}
	}
	return nil
}

// reportRegistration logs and counts the result of a registration. from is the remote address of the connection.
func (h *brokerHandler) reportRegistration(r *registration, got *registerResult, from string) {
	if got.stale {
		h.metrics.registrations.WithLabelValues("stale").Inc()
		h.log.Warn("registration ignored: another broker with a newer state has this id", "broker", r.name, "id", r.id, "addr", r.addr)
		return
	}
	h.metrics.registrations.WithLabelValues("ok").Inc()
	for _, old := range got.replaced {
		h.metrics.replacements.WithLabelValues(old.differs(r)).Inc()
	}
	if got.report > 0 {
		old := got.replaced[len(got.replaced)-1]
		h.log.Warn("registration of a live broker was replaced; if this repeats, two brokers have the same brokerName and brokerId, or the same address (brokerIP1, listenPort)",
			"broker", r.name, "id", r.id, "addr", r.addr, "from", from,
			"old_broker", old.name, "old_id", old.id, "old_addr", old.addr, "times", got.report)
	}
	if got.topicsChanged {
		h.warnAboutQueues(r)
	}
	if got.isNew {
		h.log.Info("broker registered", "broker", r.name, "id", r.id, "addr", r.addr, "cluster", r.cluster,
			"topics", len(r.body.Topics.TopicConfigTable))
	}
}

// warnAboutQueues logs a warning if topics have more queues than routes can contain.
func (h *brokerHandler) warnAboutQueues(r *registration) {
	count, example, queues := 0, "", int32(0)
	note := func(topic string, n int32) {
		if n > protocol.MaxQueues {
			count, example, queues = count+1, topic, n
		}
	}
	for name, c := range r.body.Topics.TopicConfigTable {
		note(name, max(c.ReadQueueNums, c.WriteQueueNums))
	}
	for name, m := range r.body.Topics.TopicQueueMappingInfoMap {
		note(name, m.TotalQueues)
	}
	if count > 0 {
		h.log.Warn("topics have too many queues, clients cannot use all of them: reduce the number of queues",
			"broker", r.name, "addr", r.addr, "topics", count, "example", example, "queues", queues, "limit", protocol.MaxQueues)
	}
}

// unregister queues the unregistration of a broker. Server.Run removes its registration from the table.
func (h *brokerHandler) unregister(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.UnregisterBrokerRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := checkNames(q.BrokerName, q.BrokerAddr, q.ClusterName); err != nil {
		return nil, err
	}
	u, ok := h.table.newUnregistration(brokerKey{q.ClusterName, q.BrokerAddr}, q.BrokerName, q.BrokerID, x.Conn.ID())
	if !ok {
		h.log.Info("outdated unregistration ignored: the broker has registered again", "broker", q.BrokerName, "id", q.BrokerID, "addr", q.BrokerAddr)
		return &remoting.Command{}, nil
	}
	if !h.unregistrations.add([]unregistration{u}, h.config.Load().Brokers.UnregisterQueue) {
		return nil, protocol.Errorf(protocol.SystemError, "too many brokers are unregistering, try again")
	}
	h.metrics.unregistrations.WithLabelValues("requested").Inc()
	h.log.Info("broker unregistered", "broker", q.BrokerName, "id", q.BrokerID, "addr", q.BrokerAddr)
	return &remoting.Command{}, nil
}

// dataVersion returns whether the data version of a broker changed since its last registration, so that it must register again.
func (h *brokerHandler) dataVersion(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.QueryDataVersionRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	var asked protocol.DataVersion
	if len(x.Request.Body) > 0 {
		if err := javajson.UnmarshalUntrusted(x.Request.Body, &asked); err != nil {
			return nil, protocol.Errorf(protocol.SystemError, "body is not a data version: %v", err)
		}
	}
	known, ok := h.table.dataVersion(q.ClusterName, q.BrokerAddr, time.Now())
	answer := &protocol.QueryDataVersionResponse{Changed: !ok || !known.Equal(asked)}
	if q.Renew && !answer.Changed {
		answer.MasterAddr, answer.HAServerAddr, answer.Renewed = h.table.renew(brokerKey{q.ClusterName, q.BrokerAddr}, x.Conn.ID())
	}
	resp := &remoting.Command{Header: header.Of(answer)}
	h.table.reportNamespaces(resp, q.ClusterName)
	switch {
	case answer.Renewed:
		h.metrics.registrations.WithLabelValues("ok").Inc()
		resp.Body = h.orderedTopics()
	case ok:
		resp.Body = javajson.Marshal(&known, javajson.Bare)
	}
	return resp, nil
}

// heartbeat extends the registration of a broker.
func (h *brokerHandler) heartbeat(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.BrokerHeartbeatRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	h.table.touch(q.ClusterName, q.BrokerAddr, time.Now())
	return &remoting.Command{}, nil
}

// members returns the live brokers with a name. The response repeats the cluster of the request without checking it.
func (h *brokerHandler) members(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.BrokerMemberGroupRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	return jsonBody(&protocol.BrokerMemberGroupBody{BrokerMemberGroup: &protocol.BrokerMemberGroup{
		BrokerAddrs: h.table.members(q.BrokerName), BrokerName: q.BrokerName, Cluster: q.ClusterName,
	}}), nil
}

func (h *brokerHandler) clusterInfo(x *remoting.Exchange) (*remoting.Command, error) {
	resp, mapped := h.table.addressResponse(x)
	shared := h.metadata.Shared()
	// A group that starts or stops right now must be in one of the two lists, so look before and after.
	absent := h.absentGroups(shared)
	resp.Body = h.table.clusterInfo(mapped)
	maps.Copy(absent, h.absentGroups(shared))
	if len(absent) > 0 {
		resp.Fields.Add(protocol.AbsentField, absent.Encode())
	}
	if clashes := h.table.recentClashes(time.Now()); len(clashes) > 0 {
		resp.Fields.Add(protocol.ClashField, clashes.Encode())
	}
	if h.open != "" {
		resp.Fields.Add(protocol.OpenField, h.open)
	}
	if limitsTopicGroups(h.metadata) {
		resp.Fields.Add(protocol.TopicGroupsField, strconv.Itoa(topicplace.UsualCount))
	}
	return mark(resp, shared), nil
}

// absentGroups returns the groups for protocol.AbsentField.
func (h *brokerHandler) absentGroups(shared bool) url.Values {
	if !shared {
		return h.known.absent()
	}
	absent := url.Values{}
	for group, cluster := range h.metadata.BrokerGroups() {
		if len(h.table.members(group)) == 0 {
			absent.Set(group, cluster)
		}
	}
	return absent
}

func (h *brokerHandler) wipeWritePerm(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.WipeWritePermRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := checkNames(q.BrokerName); err != nil {
		return nil, err
	}
	n := h.table.wipeWritePerm(q.BrokerName)
	h.log.Info("write permission wiped", "broker", q.BrokerName, "topics", n, "addr", x.Conn.RemoteAddr())
	return &remoting.Command{Header: header.Of(&protocol.WipeWritePermResponse{WipeTopicCount: int32(n)})}, nil
}

func (h *brokerHandler) addWritePerm(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.AddWritePermRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := checkNames(q.BrokerName); err != nil {
		return nil, err
	}
	n := h.table.addWritePerm(q.BrokerName)
	h.log.Info("write permission added", "broker", q.BrokerName, "topics", n, "addr", x.Conn.RemoteAddr())
	return &remoting.Command{Header: header.Of(&protocol.AddWritePermResponse{AddTopicCount: int32(n)})}, nil
}

// maxName is the maximum length of names and addresses, in bytes. Topic names are the longest ones.
const maxName = 255

// checkNames returns an error if a name is longer than maxName. Handlers check names before they store or log them.
func checkNames(names ...string) error {
	for _, name := range names {
		if len(name) > maxName {
			return protocol.Errorf(protocol.SystemError, "the name %.40s... has %d bytes, at most %d are allowed", name, len(name), maxName)
		}
	}
	return nil
}

// jsonBody returns a response with v as JSON, always in the Bare dialect: only routes support the Standard one.
func jsonBody(v any) *remoting.Command {
	return &remoting.Command{Body: javajson.Marshal(v, javajson.Bare)}
}
