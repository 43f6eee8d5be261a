// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// This file handles PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361), for all client versions.
//
// Where a pull runs depends on what it needs:
//   - If it does not need the disk, it runs on the goroutine that read the request.
//   - If it needs the disk, it runs on the pull pool. The other requests of its
//     connection then do not wait for the disk.
//   - If it finds no message, it waits in longpoll.PendingPulls, which answers it later.
//   - If its SQL92 filter is slow, longpoll.PendingPulls runs it on separate goroutines, so that it does not delay
//     other pulls.
//
// Not supported: cold-data control, static topics, filter servers.

import (
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (b *Broker) newPullHandler() *pullHandler {
	return &pullHandler{consume.New(consume.Deps{
		Refusal:      b.stall.refusal.Load,
		Settings:     derived(b.cfg, pullSettings),
		Role:         b.role,
		Topics:       b.topics,
		Groups:       b.groups,
		Members:      b.members,
		Offsets:      b.offsets,
		Store:        b.store,
		PendingPulls: b.pendingPulls,
		Filters:      b.newReadFilters(),
		Stats:        b.stats,
		Rates:        b.rates,
		Broadcast:    b.broadcast,
		Sides:        b.canary.Sides(),
		KeepStart:    b.state.KeepStart,
	})}
}

// newReadFilters returns the consume.Filters of the broker, which turn the subscriptions of consumers into message
// filters.
func (b *Broker) newReadFilters() *consume.Filters {
	return consume.NewFilters(consume.FilterDeps{
		Settings:    derived(b.cfg, pullSettings),
		Registered:  b.filters,
		Expressions: b.expressions,
		Logger:      b.log,
		Fault:       b.metrics.filterFaults.Inc,
	})
}

func pullSettings(c *Config) consume.Settings {
	return consume.Settings{
		Broker:           c.Identity.Name,
		IP:               c.Identity.IP,
		Perm:             c.Identity.Perm,
		LongPolling:      c.Pull.LongPolling,
		ShortPolling:     c.Pull.ShortPolling,
		LitePull:         c.Pull.LitePull,
		SlaveRead:        c.Pull.SlaveRead,
		InPlace:          !c.Pull.ByHeap,
		RejectPull:       c.Groups.RejectPull,
		Broadcast:        c.Offsets.Broadcast,
		CheckOffsets:     c.Replication.CheckOffsets,
		FilterProperties: c.Filter.Properties,
		FilterRetry:      c.Filter.Retry,
	}
}

// pullHandler serves pulls.
type pullHandler struct {
	reader *consume.Reader
}

// serveInline serves a pull on the goroutine that read it. It returns router.ErrWouldBlock if the pull needs the disk.
func (h *pullHandler) serveInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, true)
}

// serveOnLane serves a pull on a pool of worker goroutines (a "lane"), where the pull may wait for the disk.
func (h *pullHandler) serveOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.serve(x, false)
}

func (h *pullHandler) serve(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	req := consume.Request{
		Peer:    x.Conn,
		Account: x.Conn.Account(),
		Arrived: x.Arrived,
		Lite:    x.Request.Code == protocol.LitePullMessage,
		Inline:  inline,
	}
	// SendsFiles lets the broker send messages straight from the log files to the socket. Even if the connection
	// supports this, it is turned off in two cases:
	//   - The pull runs on the goroutine that reads the connection (inline is true). That goroutine must not block, and
	//     sending from a file may wait for the disk.
	//   - The client has a namespace. The broker must first remove the namespace from each message's topic name.
	req.SendsFiles = !inline && x.Conn.SendsFiles() && namespace.Of(x) == ""
	if err := req.Decode(x.Request.Fields); err != nil {
		return nil, err
	}
	if x.Request.Remark == router.ForwardedMark {
		req.SuspendTimeout = min(req.SuspendTimeout, forwardedPollTime)
	}
	reply := newLaterReply(x, inline)
	if err := h.reader.Pull(&req, reply); err != nil {
		reply.release()
		return nil, routerError(err)
	}
	return nil, nil
}

// firstBroadcastOffset returns the offset at which a new client in broadcasting mode starts to read a queue. That is 0
// if the queue is new, and otherwise the end of the queue.
func (b *Broker) firstBroadcastOffset(topic string, queue int32) int64 {
	first, end := b.store.QueueRange(topic, queue)
	// A queue is new if it still has message 0, and little has been written to the log since that message. For example,
	// with 10 GB of memory and accessMessageInMemoryMaxRatio=40, the message must be within the last 4 GB of the log.
	if first <= 0 && b.store.Recent(topic, queue, 0) {
		return 0
	}
	return max(end, 0)
}

// isMemberID reports whether the client with the given id is a connected member of a consumer group.
func (b *Broker) isMemberID(group, client string) bool {
	c := b.members.Consumers(group)
	if c == nil {
		return false
	}
	_, found := c.Find(client)
	return found
}

// subscriptionOf returns the subscription to a topic that a consumer group has sent in its heartbeats. If the group's
// members have different subscriptions, it returns that of the member on the connection conn. The result is nil if
// there is no such subscription, or if the group must not read the topic.
func (b *Broker) subscriptionOf(conn uint64, group, topic string) *protocol.SubscriptionData {
	consumers := b.members.Consumers(group)
	if consumers == nil || !b.groups.Readable([]byte(group), []byte(topic)) {
		return nil
	}
	if own, differ := consumers.OwnSubscription(conn, topic); differ {
		return own
	}
	return consumers.Subscriptions[topic]
}
