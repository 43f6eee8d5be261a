// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Decision is the result of Conn.Decide. A change, such as a new topic, is "decided" when the controllers have
// recorded it in the cluster's shared metadata. The brokers then apply the change by themselves.
type Decision struct {
	// Position identifies the change in the cluster's shared metadata. It is empty if the controllers have not recorded
	// the change.
	Position string
	// Groups lists the broker groups to which the controllers deliver an admin change, such as a new topic. It omits
	// broker groups that do not use these controllers, such as those of Java brokers.
	Groups []string
	// Executed holds the responses of the brokers that have executed the admin request themselves, without passing it
	// to the controllers. The map key is the address of the broker.
	Executed map[string]*remoting.Command
}

// Covers reports whether the controllers deliver an admin change, such as a new topic, to the given broker group. d is
// the result of asking them to record that change. If Covers is true, the group applies the change even if the admin
// tool never contacts it.
func (d *Decision) Covers(group string) bool { return slices.Contains(d.Groups, group) }

// withScope returns a copy of an admin request that also has the header fields of scope. protocol.Scope describes how a
// tool uses these fields to make a change through the controllers.
func withScope(req *remoting.Command, scope *protocol.Scope) *remoting.Command {
	fields := header.Collect(header.Of(scope))
	if req.Header != nil {
		fields = append(header.Collect(req.Header), fields...)
	}
	return &remoting.Command{Code: req.Code, Fields: fields, Body: req.Body}
}

// Request prepares an admin change, such as the creation of a topic, for sending to a broker. req describes the change.
// The caller has already asked the controllers to record it and deliver it to the brokers (Conn.Decide), and d is the
// outcome:
//   - If the controllers have recorded the change, Request returns a copy of req that means "respond when you have
//     applied the change from the controllers".
//   - Otherwise, for example if the controllers have not answered, Request returns req itself. The broker then makes
//     the change directly.
func (d *Decision) Request(req *remoting.Command) *remoting.Command {
	if d.Position == "" {
		return req
	}
	return withScope(req, &protocol.Scope{Decided: d.Position})
}

// Decide asks the controllers to record an admin request, such as the creation of a topic. The broker groups of the
// given brokers then apply the change by themselves. With includeAbsent, so do the broker groups that the name servers
// do not list at the moment.
//
// Fetch the list of brokers before calling Decide. From that list, the Conn learns whether the cluster has shared
// metadata (see Conn.Shared).
//
// Decide has three possible outcomes:
//   - The controllers have confirmed the change. Decision.Position is set.
//   - The controllers have not confirmed the change, for example because they do not answer, or because the cluster has
//     no shared metadata. Decision.Position is empty, and the caller must send req to each broker itself.
//   - Decide returns an error, for example because a broker has refused the change. With mustRecord, it is also an
//     error if the controllers do not answer.
func (a *Conn) Decide(
	ctx context.Context, brokers []Broker, includeAbsent, mustRecord bool, req *remoting.Command,
) (*Decision, error) {
	d := &Decision{Executed: map[string]*remoting.Command{}}
	if !a.shared.Load() {
		return d, nil
	}
	var names []string
	for _, b := range brokers {
		names = append(names, b.Name)
	}
	slices.Sort(names)
	scoped := withScope(req, &protocol.Scope{
		Groups:   strings.Join(slices.Compact(names), ","),
		All:      includeAbsent,
		Required: mustRecord,
		Request:  rand.Int64(),
	})
	hasMaster := slices.ContainsFunc(brokers, func(b Broker) bool { return b.Addr != "" })
	if req.Code == protocol.UpdateAndCreateTopic && len(brokers) > 0 && !hasMaster {
		// The request creates or changes a topic, but none of the topic's broker groups has a master now. Only a master
		// can pass the request on to the controllers, so use the master of some other broker group. This does not
		// create the topic in that other group, because the group is not listed in Scope.Groups.
		masters, _ := a.Masters(ctx, AllClusters)
		if _, other := a.topicDefinition(ctx, masters, scoped.Fields.Text("topic")); other != nil {
			brokers = []Broker{*other}
		}
	}
	answered := false
	// Try one broker after another, until one has passed the request on to the controllers.
	for i, b := range brokers {
		resp, err := a.Ask(ctx, b.Addr, scoped)
		if err != nil && (NeedsOtherMaster(err) || a.isNoLongerMaster(ctx, b, req)) && ctx.Err() == nil {
			if !mustRecord || answered || i < len(brokers)-1 {
				continue
			}
			// The caller requires the controllers to record the change (mustRecord), and only a master can pass it on
			// to them. No broker has answered as a master, and b is the last one to try. So wait until the broker group
			// of b has a master, and send the change there.
			resp, err = a.ChangeMaster(ctx, &b, scoped)
		}
		answered = true
		var answer protocol.Decision
		if err == nil {
			err = header.Decode(resp.Fields, &answer)
		}
		switch {
		case err != nil:
			return d, err
		case answer.Decided != "":
			d.Position = answer.Decided
			d.Groups = strings.Split(answer.Groups, ",")
			return d, nil
		}
		if !answer.Skipped {
			d.Executed[b.Addr] = resp
		}
		if answer.Unavailable {
			a.Notice("the controllers do not answer, so the brokers are changed one by one")
			break
		}
	}
	return d, nil
}

// isNoLongerMaster reports whether req may have failed at b because b has lost the master role. It asks the name
// servers whether they still list b as the master of its broker group.
//
// It always returns false for a change of broker settings, because slaves accept that request too.
func (a *Conn) isNoLongerMaster(ctx context.Context, b Broker, req *remoting.Command) bool {
	ofSettings := req.Code == protocol.UpdateBrokerConfig || req.Code == protocol.UnsetBrokerConfig
	return !ofSettings && a.masterOf(ctx, &b) != b.Addr
}

// Notice formats a message for the user and passes it to Config.Notice, if that function is set.
func (a *Conn) Notice(format string, args ...any) {
	if a.notice != nil {
		a.notice(fmt.Sprintf(format, args...))
	}
}

// applyWait is the longest time for which a tool waits for a master to apply a change that the controllers have
// recorded.
const applyWait = 2 * time.Minute

// applyGap is the pause between two requests to a master that is still applying a change from the controllers.
const applyGap = 10 * time.Millisecond

// ChangeAll makes the change in req, such as the creation of a topic, on the given masters. It returns the masters that
// have applied the change.
//
// ChangeAll works in two steps:
//  1. It asks the controllers to record the change in the cluster's shared metadata (see Conn.Decide). Nothing is
//     recorded if the cluster has no shared metadata, or if the controllers do not answer.
//  2. It sends the change to each master, and waits until that master has applied it.
//
// A broker group without a master can apply a recorded change later, when it has a master again:
//   - If some of its brokers are running, the group appears in masters with an empty Addr. That is not an error if step
//     1 has recorded the change.
//   - If none of its brokers is running, the name servers do not list the group, so it is missing from masters. Set
//     includeAbsent to record the change for such groups too. It is then an error if step 1 records nothing.
func (a *Conn) ChangeAll(
	ctx context.Context, op string, masters []Broker, includeAbsent bool, req *remoting.Command,
) ([]Broker, *Decision, error) {
	// A broker group that has no master now cannot delete a topic or consumer group, and would keep it. In that case,
	// require the controllers to record the deletion in the cluster's metadata. When the broker group has a master
	// again, that master finds the deletion there and applies it.
	deletes := req.Code == protocol.DeleteTopicInBroker || req.Code == protocol.DeleteSubscriptionGroup
	incomplete := slices.ContainsFunc(masters, func(b Broker) bool { return b.Addr == "" }) ||
		(includeAbsent && len(a.Absent(AllClusters)) > 0)
	absent := a.AbsentBeside(AllClusters, masters)
	for _, b := range masters {
		a.ConnectAhead(ctx, b.Addr)
	}
	d, err := a.Decide(ctx, masters, includeAbsent, deletes && incomplete, req)
	if err != nil {
		done, err := changeMasters(op, masters, func(b *Broker) error {
			if d.Executed[b.Addr] != nil {
				return nil
			}
			return err
		})
		return done, d, err
	}
	done, err := a.Confirm(ctx, op, masters, d, func(b *Broker) error {
		_, err := a.ChangeMaster(ctx, b, d.Request(req))
		return err
	})
	if err == nil && includeAbsent && d.Position == "" {
		err = Missed(absent)
	}
	return done, d, err
}

// Confirm waits until the masters have applied a change, and returns those that have applied it.
//
// The function send must send the admin request to one master. Confirm calls it for each master, and repeats the call
// while that master is still applying the change. The masters in d.Executed get no call, because they have already
// executed the request during Conn.Decide.
func (a *Conn) Confirm(
	ctx context.Context, op string, masters []Broker, d *Decision, send func(*Broker) error,
) ([]Broker, error) {
	later := make(chan string, len(masters))
	end := time.Now().Add(applyWait)
	done, err := changeMasters(op, masters, func(b *Broker) error {
		if d.Executed[b.Addr] != nil {
			return nil
		}
		err := send(b)
		// A master can be slow to apply the change. Wait for it, because reporting success too early could lose
		// messages:
		//  1. An admin tool reports a topic as deleted.
		//  2. Clients send messages to a new topic of the same name.
		//  3. The slow master applies the deletion, and removes the new messages.
		for d.Covers(b.Name) && a.isApplying(ctx, b, err) {
			if time.Now().After(end) {
				return err
			}
			if !sleep.For(ctx, applyGap) {
				return err
			}
			err = send(b)
		}
		if err != nil && ctx.Err() == nil && d.Covers(b.Name) && NeedsOtherMaster(err) {
			// This broker group has no master now. That is no error, because the controllers have recorded the change,
			// and the next master will apply it.
			later <- b.Name
			// b has not applied the change, so it must not be in the list that Confirm returns. Clearing its name makes
			// changeMasters leave it out.
			b.Name = ""
			return nil
		}
		return err
	})
	for range len(later) {
		a.Notice("%s has no master now: the change is decided, and its next master applies it", <-later)
	}
	return done, err
}

// isApplying reports whether err means that the master b is still applying a change that the controllers have recorded,
// so that the caller should ask again. That is the case if b has answered SYSTEM_BUSY. It is also the case if the
// request has timed out but b answers other requests, as it does when its disk is slow.
func (a *Conn) isApplying(ctx context.Context, b *Broker, err error) bool {
	if !errors.Is(err, context.DeadlineExceeded) {
		return IsCode(err, protocol.SystemBusy)
	}
	// The request has timed out. Send a harmless request to see whether the master is alive. Call returns no error if
	// any response arrives, even a response with an error code.
	_, err = a.Call(ctx, b.Addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
	return err == nil
}

// Shared reports whether the cluster has shared metadata, that is, whether its controllers record the topics and
// consumer groups for all brokers. The Conn learns this each time it fetches the list of brokers from the name servers.
func (a *Conn) Shared() bool { return a.shared.Load() }

// IsWhole reports whether the target is a whole cluster rather than one broker.
func (t Target) IsWhole() bool { return t.Broker == "" }
