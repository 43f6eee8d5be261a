// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// QUERY_MESSAGE (12), VIEW_MESSAGE_BY_ID (33), QUERY_ALL_TOPICS (900005).
//
// Not supported: queries by tag (indexType T) and for the records after a known one (lastKey).

package clients

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// QueryHandler serves these requests on the query pool.
type QueryHandler struct {
	Locate func(physicalOffset int64) int64 // finds a half message that was moved
	Config *config.Live[brokerconfig.Config]
	Gate   router.Gate
	Topics *topic.Table
	Store  *store.Store
	Role   *role.Role
	Tier   retain.Tiers
	Groups *groupview.View
	Levels func() delay.Levels
}

// Query returns the messages of a topic with a key or unique id.
func (h *QueryHandler) Query(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.QueryRequest
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	ctx, cancel := handler.WhileConnected(x.Conn)
	defer cancel()
	found, err := h.find(ctx, &x.Memory, &req)
	if err != nil {
		return nil, err
	}
	fields := protocol.QueryResponse{IndexLastUpdateTimestamp: found.LastTimestamp, IndexLastUpdateOffset: found.LastPhysicalOffset}
	if req.Before != nil {
		fields.More = &found.More
	}
	answer := &remoting.Command{Code: protocol.Success, Body: h.withoutReplaced(found.Records), Header: header.Of(fields)}
	if len(answer.Body) == 0 {
		answer.Code, answer.Remark = protocol.QueryNotFound, "can not find message, maybe time range not correct"
	}
	return answer, nil
}

// find returns the records of a query from the log and from the tiered store. It adds their size to memory.
func (h *QueryHandler) find(ctx context.Context, memory *budget.Reservation, req *protocol.QueryRequest) (store.QueryResult, error) {
	limit := req.MaxNum
	if req.UniqueKey {
		limit = h.Config.Load().Pull.QueryMax
	}
	before := int64(math.MaxInt64)
	if req.Before != nil {
		before = *req.Before
	}
	found, err := h.Store.QueryBefore(budget.NewContext(ctx, memory), req.Topic, req.Key, int(limit), req.BeginTimestamp, req.EndTimestamp, before)
	if err != nil {
		return found, fmt.Errorf("query topic %s by key: %w", req.Topic, err)
	}
	if !found.More && (!req.UniqueKey || found.Count == 0) {
		q := tier.Query{Topic: req.Topic, Key: req.Key, Begin: req.BeginTimestamp, End: req.EndTimestamp, Before: before, Count: int(limit)}
		err = h.addArchived(ctx, memory, &found, q)
	}
	return found, err
}

// QueryAll returns the messages with a key in all topics that the caller may read, except system topics.
func (h *QueryHandler) QueryAll(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.QueryAllTopicsRequest
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	var topics []string
	_, all := h.Topics.All()
	caller := auth.Caller(h.Gate.Caller(x))
	for _, t := range all {
		if !h.Topics.IsSystem(t.TopicName) && h.Gate.Guard.May(caller, auth.Sub, auth.Topic, t.TopicName) {
			topics = append(topics, t.TopicName)
		}
	}
	ctx, cancel := handler.WhileConnected(x.Conn)
	defer cancel()
	found, err := h.Store.QueryTopics(budget.NewContext(ctx, &x.Memory), topics, req.Key, int(req.MaxNum), req.BeginTimestamp, req.EndTimestamp)
	if err != nil {
		return nil, fmt.Errorf("query all topics by key: %w", err)
	}
	archived, stop := context.WithTimeout(ctx, 2*time.Second) // for all topics together
	defer stop()
	for _, name := range topics[:found.Topics] {
		q := tier.Query{Topic: name, Key: req.Key, Begin: req.BeginTimestamp, End: req.EndTimestamp, Before: math.MaxInt64, Count: int(req.MaxNum)}
		_ = h.addArchived(archived, &x.Memory, &found, q) // found.More tells the client that messages may be missing
	}
	return &remoting.Command{
		Code: protocol.Success, Body: h.withoutReplaced(found.Records),
		Header: header.Of(protocol.QueryAllTopicsResponse{Topics: int32(len(topics)), Searched: int32(found.Topics), More: found.More}),
	}, nil
}

// withoutReplaced removes the records of topics that were deleted and created again. They would look like messages of the new topic, at queue
// offsets that other messages have now. It overwrites records.
func (h *QueryHandler) withoutReplaced(records []byte) []byte {
	kept := records[:0]
	var r message.Record
	for len(records) > 0 {
		n, err := message.DecodeRecord(records, &r, false)
		if err != nil { // the store has decoded them before
			return append(kept, records...)
		}
		if !h.Topics.Outlives(&r) {
			kept = append(kept, records[:n]...)
		}
		records = records[n:]
	}
	return kept
}

// reserveRead adds the bytes that a handler on a pool is about to read to memory. The error wraps budget.ErrNoMemory.
func reserveRead(ctx context.Context, memory *budget.Reservation, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, remoting.MemoryWait)
	defer cancel()
	return memory.GrowOrWait(ctx, bytes)
}

// archivedViewBytes is reserved for a message that has left the log, whose size is unknown. It is the default of maxMessageSize.
const archivedViewBytes = 4 << 20

// View returns the message at a physical offset.
func (h *QueryHandler) View(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ViewRequest
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	at := h.Locate(req.Offset)
	size := h.Store.RecordSize(at)
	if size == 0 && h.Tier.Has(x.Request.Fields.Text("topic")) {
		size = archivedViewBytes
	}
	if err := reserveRead(x.Context(), &x.Memory, size); err != nil {
		return nil, err
	}
	mayLack := req.Conclusive && !h.Role.Serves(router.SettledMaster)
	record, err := h.Store.View(at)
	_, broken := errors.AsType[*message.RecordError](err)
	switch {
	case err != nil && mayLack:
		return nil, role.ErrFollower
	case errors.Is(err, store.ErrNoMessage), broken, err == nil && len(h.withoutReplaced(record)) == 0:
		return nil, protocol.Errorf(protocol.SystemError, "%s, %d", protocol.ErrNoMessageAt, req.Offset)
	case err != nil:
		return nil, fmt.Errorf("%w %d: %w", protocol.ErrViewFailed, req.Offset, err)
	}
	return &remoting.Command{Code: protocol.Success, Body: record}, nil
}

// queryBytes is the size of the records in the response to a query.
const queryBytes = 15 << 20

// addArchived adds the messages in the tiered store to the result of a query in the log. It returns an error only if there is no message at
// all: those in the log do not depend on the tiered store.
func (h *QueryHandler) addArchived(ctx context.Context, memory *budget.Reservation, found *store.QueryResult, q tier.Query) error {
	if !h.Tier.Has(q.Topic) {
		return nil
	}
	q.Bytes = queryBytes - len(found.Records)
	q.Count = min(q.Count, int(h.Config.Load().Store.Limits.QueryMatches))
	var r message.Record
	for rest := found.Records; len(rest) > 0; rest = rest[r.Size:] {
		if _, err := message.DecodeRecord(rest, &r, false); err != nil {
			return err
		}
		if string(r.Topic) == q.Topic { // its file may have been removed since it was found
			q.Before, q.Count = min(q.Before, r.PhysicalOffset), q.Count-1
		}
	}
	if q.Count <= 0 || q.Key == "" {
		return nil
	}
	if err := reserveRead(ctx, memory, q.Bytes); err != nil { // the sizes are known only after the download
		found.More = true
		return err
	}
	records, more, err := h.Tier.Query(ctx, q)
	memory.Shrink(q.Bytes - len(records))
	found.Records, found.More = append(records, found.Records...), found.More || more
	if err != nil && len(found.Records) == 0 {
		if errors.Is(err, protocol.ErrTierFetching) {
			err = fmt.Errorf("%w. A shorter time range needs fewer objects", err)
		}
		return fmt.Errorf("query topic %s by key: %w", q.Topic, err)
	}
	return nil
}
