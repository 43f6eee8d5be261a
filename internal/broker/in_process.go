// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// InProcess lets the gRPC endpoint call a broker in the same process, without a connection. The endpoint has already
// checked the rights of its client, so the calls run as the server's own user, auth.ServerUser.
//
// All methods except Pop ignore the context of the caller. They wait until the store answers or the broker has stopped.
type InProcess struct{ b *Broker }

// Master returns an InProcess, through which code in this process can call the broker directly.
//
// ok is false in these cases:
//   - The broker is not the master.
//   - The broker is stopping.
//   - The broker refuses writes, because its clients are being moved to a mirror cluster.
//
// The caller must then send its request over the network instead, where it can be forwarded to the master.
func (s *Server) Master() (_ InProcess, ok bool) {
	b := s.Broker()
	ok = b.role.Serves(router.SettledMaster) && b.cutover.Refusal() == nil && b.background.Ending().Err() == nil
	return InProcess{b}, ok
}

var (
	sendAccess = router.Pub.On(router.Topic).AtMaster()
	popAccess  = router.Sub.On(router.Topic | router.Group).AtSettledMaster()
)

// begin checks access for a call of InProcess, and registers the call so that Shutdown waits for it. It returns an
// error if access is refused or the broker is stopping.
//
// Each exported method calls begin first. If begin succeeds, the method must call background.Done when it ends.
func (p InProcess) begin(from netip.AddrPort, access router.Access, what string) error {
	if err := p.b.Gate().Check(router.Caller{Addr: from, User: auth.ServerUser}, access, what); err != nil {
		return err
	}
	if !p.b.background.Begin() {
		return router.StopRefusal(0)
	}
	return nil
}

// Send stores a message.
func (p InProcess) Send(
	_ context.Context, from netip.AddrPort, req *protocol.SendRequest, body []byte,
) (protocol.SendResponse, error) {
	if err := p.begin(from, sendAccess, "send"); err != nil {
		return protocol.SendResponse{}, err
	}
	defer p.b.background.Done()
	r, err := p.b.sender.Send(p.b.background.Context(), &produce.Request{
		SendRequest: *req,
		Body:        body,
		Addr:        from, Version: protocol.CurrentVersion, Arrived: time.Now(),
	})
	if r == nil {
		return protocol.SendResponse{}, err
	}
	if r.Code != protocol.Success {
		err = &protocol.Error{Code: r.Code, Remark: r.Remark}
	}
	return r.Header, err
}

// SendSeries stores messages in their order, see produce.MergedRequest.Series.
func (p InProcess) SendSeries(
	_ context.Context, from netip.AddrPort, h *multisend.Header, messages []multisend.Message,
) (results []multisend.Result, maybeStored bool, err error) {
	if err := p.begin(from, sendAccess, "send"); err != nil {
		return nil, false, err
	}
	defer p.b.background.Done()
	results, err = p.b.sender.SendMerged(p.b.background.Context(), &produce.MergedRequest{
		Header:   *h,
		Messages: messages,
		Series:   true,
		Addr:     from, Version: protocol.CurrentVersion, Arrived: time.Now(),
	})
	return results, false, err
}

// Pop returns messages, and hides them from other consumers for the invisible time. If there are no messages, it waits
// for some. If ctx ends, Pop stops waiting, but still returns the messages that it has already taken.
func (p InProcess) Pop(ctx context.Context, from netip.AddrPort, req *protocol.PopHeader) (*protocol.PopResult, error) {
	if err := p.begin(from, popAccess, "pop"); err != nil {
		return nil, err
	}
	defer p.b.background.Done()
	return p.b.popHere(ctx, req)
}

// popHere serves a pop for a caller in this process. If the broker stops, popHere returns an error without waiting for
// the pop to finish.
//
// To count the returned messages against the server's memory limit, put a budget.Reservation into ctx. popHere adds
// their size to it, and the caller must release it.
func (b *Broker) popHere(ctx context.Context, req *protocol.PopHeader) (*protocol.PopResult, error) {
	type outcome struct {
		result *protocol.PopResult
		err    error
	}
	done := make(chan outcome, 1)
	callerMemory := budget.FromContext(ctx)
	// Count the popped bytes in a separate reservation, and move them to callerMemory only when the pop has finished.
	// If the pop used callerMemory directly, this could happen:
	//  1. The broker stops, so popHere returns. The pop keeps running in the background.
	//  2. The caller releases callerMemory, and never uses it again.
	//  3. The pop adds bytes to callerMemory. Nobody releases them, so they count against the memory limit forever.
	memory := callerMemory.Account().Reservation()
	cancel := b.Pop().StartPop(req, inProcessPeer(ctx.Done()), &memory, func(r *protocol.PopResult, err error) {
		done <- outcome{r, err}
	})
	for gone := ctx.Done(); ; gone = nil {
		select {
		case o := <-done:
			callerMemory.Take(&memory)
			return o.result, o.err
		case <-gone:
			cancel()
		case <-b.background.Context().Done():
			// The broker is stopping. Waiting for the pop, as pop.Service.Pop does, could deadlock the shutdown:
			//  1. The pop waits until the slaves have recorded which messages were popped.
			//  2. If the slaves do not answer, that wait ends only when the store is closed.
			//  3. Shutdown closes the store only after all calls of InProcess have returned.
			go func() {
				<-done
				memory.Release()
			}()
			return nil, router.StopRefusal(0)
		}
	}
}

// inProcessPeer implements pop.Peer for a caller in this process. It is the Done channel of the caller's context, which
// shows when the caller has stopped waiting for a response.
type inProcessPeer <-chan struct{}

func (inProcessPeer) String() string { return "this process" }

func (c inProcessPeer) Gone() bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Ack acknowledges a message.
func (p InProcess) Ack(_ context.Context, from netip.AddrPort, req *protocol.AckHeader) error {
	if err := p.begin(from, popAccess, "ack"); err != nil {
		return err
	}
	defer p.b.background.Done()
	return p.b.Pop().Ack(p.b.background.Context(), req)
}

// ChangeInvisible changes the invisible time of a popped message: the time for which the message is hidden from other
// consumers before it is delivered again.
func (p InProcess) ChangeInvisible(
	_ context.Context, from netip.AddrPort, req *protocol.ChangeInvisibleHeader,
) (protocol.ChangeInvisibleResponse, error) {
	if err := p.begin(from, popAccess, "change invisible time"); err != nil {
		return protocol.ChangeInvisibleResponse{}, err
	}
	defer p.b.background.Done()
	return p.b.Pop().ChangeInvisible(p.b.background.Context(), req)
}
