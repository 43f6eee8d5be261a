// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const fenced = `{"fencedFor":{"nameServers":["mirror:9876"],"token":5}}`

func TestFenceStopsChangesUntilThePromotion(t *testing.T) {
	t.Parallel()
	run(t, func(m *master) {
		m.restart(fenced)
		m.restart()
		_, err := m.call(protocol.SendMessage, router.Pub.On(router.Topic).AtMaster(), "")
		m.refused(err, protocol.ServiceNotAvailable)
		if !m.Fenced() || send(m.deps.Store, "late") == nil {
			t.Error("after a restart, the fence lets the store accept a message")
		}
		_, err = m.call(protocol.GetMaxOffset, router.Get.On(router.Topic).AtMaster(), "")
		must(m.T, err)

		m.promoted = protocol.Promotion{ID: "p1"}
		m.restart()
		m.restart()
		m.send(1)
		saved, err := Read(m.deps.FS, m.deps.Root)
		must(m.T, err)
		if m.Refusal() != nil || !saved.FencedFor.IsZero() || len(saved.Promotions) != 1 {
			t.Errorf("the refusal is %v and the file has %+v, want one promotion and no fence", m.Refusal(), saved)
		}
	})
}

func TestRefusedChangeKeepsTheFence(t *testing.T) {
	t.Parallel()
	run(t, func(m *master) {
		m.restart(fenced)
		for body, code := range map[string]int32{
			`{"nameServers":["other:9876"]}`: protocol.IllegalOperation,
			`{"token":4}`:                    protocol.IllegalOperation,
			`{"nameServers":["no port"]}`:    protocol.InvalidParameter,
			`[`:                              protocol.InvalidParameter,
		} {
			_, err := m.call(protocol.SetFence, router.Access{}, body)
			m.refused(err, code)
			if !m.Fenced() || m.Refusal() == nil {
				t.Errorf("the request %s has ended the fence", body)
			}
		}
	})
}

func TestForcedPromotionMovesStaleConsumers(t *testing.T) {
	t.Parallel()
	run(t, func(m *master) {
		at := m.deps.Store.LogEnd()
		m.promoted = protocol.Promotion{ID: "p1", Forced: true, At: at}
		m.restart()
		m.send(4)
		m.pull(3, served)
		m.pull(4, 3)
		m.refused(m.commit(4), protocol.InvalidParameter)
		must(m.T, m.commit(3))

		_, err := m.call(protocol.ConsumerSendMsgBack, router.Access{}, "", "offset", strconv.FormatInt(at, 10), "originMsgId", "lost")
		m.refused(err, protocol.SystemError)

		resp, err := m.call(protocol.GetPromotedQueues, router.Access{}, "")
		must(m.T, err)
		var queues protocol.PromotedQueues
		must(m.T, javajson.Unmarshal(resp.Body, &queues))
		if got := queues.Ends["orders"]; !slices.Equal(got, []int64{5}) {
			t.Errorf("the queues ended at %v at the promotion, want 5", got)
		}

		_, err = m.callQueue(protocol.QueryConsumerOffset)
		must(m.T, err)
		m.pull(4, served)
		must(m.T, m.commit(4))
	})
}

func TestOffsetBeyondTheOldEnd(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		risk  TailRisk
		model protocol.MessageModel
		joins bool
		want  int64
	}{
		"nothing can be lost":                   {risk: TailKept, want: served},
		"an ordinary restart, without a member": {risk: TailUnknown, want: served},
		"an ordinary restart, with a member":    {risk: TailUnknown, joins: true, model: protocol.Clustering, want: 3},
		"a crash":                               {risk: TailAtRisk, want: 3},
		"a crash, with a broadcasting member":   {risk: TailAtRisk, joins: true, model: protocol.Broadcasting, want: 5},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(m *master) {
				m.risk = row.risk
				m.restart()
				m.send(4)
				if row.joins {
					join(m.deps.Members, "billing", "orders", protocol.ConsumePassively, row.model)
				}
				m.pull(7, row.want)
				m.pull(5, served)
				m.pull(7, served) // it has read the new messages
			})
		})
	}
}

func TestLaterMasterRemembersALostTailForSomeTime(t *testing.T) {
	t.Parallel()
	run(t, func(m *master) {
		m.risk = TailAtRisk
		m.restart()
		m.send(4)

		m.risk = TailKept
		m.restart()
		m.pull(7, 3)
		m.refused(m.commit(7), protocol.InvalidParameter)

		time.Sleep(tailTime + time.Second)
		m.restart()
		m.pull(7, served)
	})
}
