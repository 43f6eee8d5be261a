// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// register sends an update to a name server, in several requests if it is large.
func (r *Registrar) register(ctx context.Context, n *nameServer, conn *remoting.Conn, u update) error {
	if n.oneAddress != conn {
		n.oneAddress = nil // the name server may have been upgraded
	}
	addr, cfg, broker := n.addr, r.Config(), n.describe(r.Broker())
	if u.full {
		if needed, err := r.needsTopics(ctx, n, conn, cfg, &broker, u); err != nil || !needed {
			return err
		}
	}
	began := time.Now()
	resp, err := r.sendParts(ctx, n, cfg, &broker, u)
	// After a timeout, the request still arrives if the connection stays open.
	if u.full && (err == nil && resp.Code == protocol.Success || errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, remoting.ErrNotSent)) {
		r.noteFull(n, conn, descriptionOf(cfg, &broker), began)
	}
	if err != nil {
		return err
	}
	if !u.full && (resp.Code != protocol.Success || n.covered == nil && len(r.deletedIn(&broker, u)) > 0) {
		// A name server on which the broker is not registered rejects a single topic. Java's name servers remove routes only in a full registration.
		u.full = true
		if resp, err = r.sendParts(ctx, n, cfg, &broker, u); err != nil {
			return err
		}
	}
	switch resp.Code {
	case protocol.Success:
	case protocol.RequestCodeNotSupported:
		return fmt.Errorf("%s is a broker, not a name server: correct namesrvAddr", addr)
	default:
		return response.Error(resp)
	}
	var answer protocol.RegisterBrokerResponse
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return fmt.Errorf("decode the response to REGISTER_BROKER: %w", err)
	}
	if broker.mapped() != "" && !answer.Mapped {
		n.oneAddress, u.full = conn, true
		return r.register(ctx, n, conn, u)
	}
	r.noteNamespaces(n, resp)
	r.Registered(answer.MasterAddr, answer.HAServerAddr)
	if u.full {
		r.setOrdered(resp.Body)
	}
	return nil
}

// describe returns the broker as it is registered with this name server.
func (n *nameServer) describe(b Broker) Broker {
	if n.oneAddress != nil && b.mapped() != "" {
		b.Addr = b.ClientAddr
	}
	return b
}

// sendParts sends the topics of an update. It returns the response to the last request, or to the first one that failed.
func (r *Registrar) sendParts(ctx context.Context, n *nameServer, cfg *Config, broker *Broker, u update) (resp *remoting.Command, err error) {
	version, topics := r.topicsOf(broker, u)
	version.StateVersion = max(version.StateVersion, broker.StateVersion)
	parts := splitTopics(topics, cfg)
	if len(parts) > 1 && !cfg.Split {
		r.splitWarning.Do(func() {
			r.Logger.Warn("the topics do not fit into one registration and are registered in parts: name servers must have deleteTopicWithBrokerRegistration=false",
				"topics", len(topics), "parts", len(parts))
		})
	}
	covered := u.full || n.covered != nil
	n.covered = nil
	for i, part := range parts {
		w := protocol.TopicConfigWrapper{DataVersion: version, TopicConfigTable: part}
		if i < len(parts)-1 || !u.full {
			// Name servers ignore a registration with the same data version as the one before. Only the last part of a full
			// registration has the real version, so that an incomplete one counts as outdated. An update of some topics is
			// incomplete, too: another topic may have changed since its names were collected, and would then be ignored.
			w.DataVersion.Counter = -time.Now().UnixNano()
		}
		// A master that was cut off may have registered topics that its group never got, and a name server may have missed a deletion.
		complete := u.full && len(parts) == 1 && broker.elected()
		body := &protocol.RegisterBrokerBody{FilterServerList: []string{}, Topics: w}
		var after *int64
		if !u.full {
			after, body.Deleted = new(n.sent.Counter), r.deletedIn(broker, u)
		}
		if len(body.Deleted) > maxDeleted {
			body.Deleted, covered = nil, false
		}
		n.sent = w.DataVersion
		resp, err = r.call(ctx, n.addr, cfg, registerRequest(cfg, broker, body, complete, after))
		if err != nil || resp.Code != protocol.Success {
			return resp, err
		}
		var answer protocol.RegisterBrokerResponse
		covered = covered && (u.full || header.Decode(resp.Fields, &answer) == nil && answer.Continued)
	}
	if covered {
		n.covered = &version
	}
	return resp, nil
}

// maxDeleted is the number of deleted topics whose names fit into a request beside maxRequestBytes. More cause a full registration.
const maxDeleted = 10_000

// elected reports whether controllers have made the broker the master. Only then its registrations remove routes.
func (b *Broker) elected() bool { return b.ID == protocol.MasterID && b.StateVersion > 0 }

// deletedIn returns the topics of an update whose routes the name server has to remove.
func (r *Registrar) deletedIn(broker *Broker, u update) []string {
	if !broker.elected() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(u.names), func(name string) bool { return r.Topics.Get(name) != nil })
}

func (r *Registrar) call(ctx context.Context, addr string, cfg *Config, req *remoting.Command) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	return r.Client.Call(ctx, addr, req)
}

// maxRequestBytes is the maximum size of the topics in one request. Name servers accept frames of 16 MiB.
const maxRequestBytes = 12 << 20

// splitTopics divides topics into the contents of one or more requests.
func splitTopics(topics []*protocol.TopicConfig, cfg *Config) []map[string]*protocol.TopicConfig {
	part, size := map[string]*protocol.TopicConfig{}, 0
	parts := []map[string]*protocol.TopicConfig{part}
	for _, t := range topics {
		n := maxEncodedBytes(t)
		if len(part) > 1 && (size+n > maxRequestBytes || cfg.Split && len(part) >= int(cfg.SplitSize)) {
			part, size = map[string]*protocol.TopicConfig{}, 0
			parts = append(parts, part)
		}
		part[t.TopicName] = t
		size += n
	}
	return parts
}

// maxEncodedBytes returns an upper limit for the size of a topic in JSON.
func maxEncodedBytes(t *protocol.TopicConfig) int {
	const fixed, escaped = 250, 6 // keys and numbers; an escaped character
	n := fixed + 2*len(t.TopicName)
	for k, v := range t.Attributes {
		n += escaped * (len(k) + len(v) + 1)
	}
	return n
}

func registerRequest(cfg *Config, broker *Broker, content *protocol.RegisterBrokerBody, complete bool, after *int64) *remoting.Command {
	body := javajson.Marshal(content, javajson.Bare)
	req := protocol.RegisterBrokerRequest{
		BrokerName: broker.Name, BrokerAddr: broker.Addr, ClusterName: broker.Cluster, BrokerID: broker.ID,
		HAServerAddr: broker.HAAddr, EnableActingMaster: &cfg.ActingMaster, BodyCRC32: int32(message.BodyCRC(body)), Complete: complete, After: after,
		MappedAddr: broker.mapped(), Namespaces: broker.Namespaces, ZoneName: broker.Zone,
	}
	if cfg.ActingMaster {
		req.HeartbeatTimeoutMillis = new(cfg.NotActive.Milliseconds())
	}
	return &remoting.Command{Code: protocol.RegisterBroker, Header: header.Of(req), Body: body}
}

// topicsOf returns the topics of an update with the broker's permission applied. It reads the version first: topics that
// change in the meantime are registered again with the next version.
func (r *Registrar) topicsOf(broker *Broker, u update) (version protocol.DataVersion, topics []*protocol.TopicConfig) {
	var found []*topic.Config
	if u.full {
		version, found = r.Topics.All()
	} else {
		version = r.Topics.Version()
		for _, name := range u.names {
			if t := r.Topics.Get(name); t != nil { // nil: deleted
				found = append(found, t)
			}
		}
	}
	for _, t := range found {
		c := &t.TopicConfig
		if broker.Perm&protocol.PermReadWrite != protocol.PermReadWrite {
			limited := *c
			limited.Perm &= broker.Perm
			c = &limited
		}
		if flags := t.Growth.RouteFlags(t.Dedup.RouteFlags(c.TopicSysFlag)); flags != c.TopicSysFlag {
			flagged := *c
			flagged.TopicSysFlag = flags
			c = &flagged
		}
		topics = append(topics, r.markReadInOrder(c))
	}
	return version, topics
}

// version returns the data version that the broker registers.
func (r *Registrar) version(broker *Broker) protocol.DataVersion {
	v := r.Topics.Version()
	v.StateVersion = max(v.StateVersion, broker.StateVersion)
	return v
}

// setOrdered marks the topics that the name server's configuration (namespace ORDER_TOPIC_CONFIG) lists as ordered.
func (r *Registrar) setOrdered(body []byte) {
	if len(body) == 0 {
		return
	}
	var order protocol.KVTable
	if err := javajson.Unmarshal(body, &order); err != nil {
		r.Logger.Warn("cannot decode the ordered-topic configuration of a name server, ignoring it", "err", err)
		return
	}
	names := slices.Collect(maps.Keys(order.Table))
	if err := r.Topics.SetOrder(names); err != nil {
		r.Logger.Error("cannot save which topics are ordered: the setting is lost at the next start", "err", err)
	}
}

// unregister removes the broker from all name servers that are reachable. It blocks for unregisterTimeout at most.
func (r *Registrar) unregister() {
	ctx, cancel := context.WithTimeout(context.Background(), unregisterTimeout)
	defer cancel()
	broker := r.Broker()
	r.mu.Lock()
	defer r.mu.Unlock()
	var calls sync.WaitGroup
	for addr, n := range r.servers {
		conn := r.Client.Current(addr)
		if conn == nil {
			continue // The registration has ended with its connection.
		}
		// Other brokers may keep the connection open. If this broker could remain registered, close it for all of them.
		// The name server then removes them all, and the others register again.
		if n.unanswered {
			_ = conn.Close()
			continue
		}
		calls.Go(func() {
			_, err := conn.Call(ctx, &remoting.Command{
				Code: protocol.UnregisterBroker,
				Header: header.Of(protocol.UnregisterBrokerRequest{
					BrokerName: broker.Name, BrokerAddr: n.describe(broker).Addr, ClusterName: broker.Cluster, BrokerID: broker.ID,
				}),
			})
			if err != nil {
				r.Logger.Debug("cannot unregister from name server", "addr", addr, "err", err)
				_ = conn.Close()
			}
		})
	}
	calls.Wait()
}
