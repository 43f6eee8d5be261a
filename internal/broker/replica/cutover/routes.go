// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

// GET_CUTOVER (901702), SET_FENCE (901703) and GET_PROMOTED_QUEUES (901704), all Goddard only.

import (
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// check runs before a handler. If it returns a response or an error, the handler is not called.
type check func(x *remoting.Exchange, inline bool) (*remoting.Command, error)

func (c check) addTo(r *router.Route) {
	before := func(handle router.HandlerFunc, inline bool) router.HandlerFunc {
		return func(x *remoting.Exchange) (*remoting.Command, error) {
			if resp, err := c(x, inline); resp != nil || err != nil {
				return resp, err
			}
			return handle(x)
		}
	}
	if r.Handle = before(r.Handle, false); r.Inline != nil {
		r.Inline = before(r.Inline, true)
	}
}

// AddTo returns the routes of a broker with the checks for the fence and for stale requests, and with the routes of the table.
func (t *Table) AddTo(routes []router.Route, admin *router.Pool) []router.Route {
	stale := map[int32]check{
		protocol.PullMessage: t.checkPull, protocol.LitePullMessage: t.checkPull, protocol.UpdateConsumerOffset: t.checkCommit,
		protocol.QueryConsumerOffset: t.noteQuery,
		protocol.GetMaxOffset:        t.noteSeek, protocol.SearchOffsetByTimestamp: t.noteSeek,
		protocol.ConsumerSendMsgBack: t.checkID("offset", "originMsgId"), protocol.EndTransaction: t.checkID("commitLogOffset", "msgId"),
	}
	changes := []router.Action{router.Pub, router.Sub, router.Create, router.Update, router.Delete}
	routes = slices.Clone(routes)
	for i := range routes {
		r := &routes[i]
		if c := stale[r.Code]; c != nil {
			c.addTo(r)
		}
		if r.Access.NeedsMaster() && slices.Contains(changes, r.Access.Action) {
			check(t.checkFence).addTo(r)
		}
	}
	return append(routes,
		router.Route{Code: protocol.GetCutover, Name: "fence and promotions", Access: router.Get.On(router.Cluster), Handle: t.serveGet},
		router.Route{Code: protocol.GetPromotedQueues, Name: "queue ends at the promotion", Access: router.List.On(router.Topic).AtSettledMaster(), Handle: t.serveQueueEnds, Pool: admin},
		router.Route{Code: protocol.SetFence, Name: "set fence", Access: router.Internal.On(router.Cluster).AtSettledMaster(), Handle: t.serveFence, Pool: admin},
	)
}

func (t *Table) checkFence(*remoting.Exchange, bool) (*remoting.Command, error) {
	if refusal := t.Refusal(); refusal != nil {
		return nil, refusal
	}
	return nil, nil
}

func (t *Table) serveGet(*remoting.Exchange) (*remoting.Command, error) {
	resp := &remoting.Command{Body: t.encode()}
	resp.Fields.Add(protocol.ClockField, strconv.FormatInt(t.d.Store.TimeOfDay().UnixMilli(), 10))
	return resp, nil
}

func (t *Table) serveFence(x *remoting.Exchange) (*remoting.Command, error) {
	var site protocol.Site
	if err := javajson.UnmarshalUntrusted(x.Request.Body, &site); err != nil {
		return nil, protocol.Errorf(protocol.InvalidParameter, "body is not a list of name servers: %v", err)
	}
	if err := site.Check(); err != nil {
		return nil, err
	}
	return &remoting.Command{}, t.setFence(site)
}
