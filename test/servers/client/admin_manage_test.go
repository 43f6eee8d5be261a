// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package client_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/client/clienttest"
)

// wantError ends the test unless err matches want, which may be nil.
func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

// wantResult returns a function that checks the results of a call that must succeed.
func wantResult[T any](t *testing.T, want T) func(T, error) {
	return func(got T, err error) {
		t.Helper()
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Fatalf("error %v, result (-want +got):\n%s", err, diff)
		}
	}
}

func TestAdminManagesGroups(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), clienttest.Start(t, 2)
	all, a := openAdmin(t, c.Option()), openAdmin(t, c.Option(), client.Namespace("test"))
	wantError(t, all.CreateGroup(ctx, "other", client.GroupSettings{Orderly: new(true)}), nil)
	wantResult(t, client.GroupInfo{MaxRetries: 16, Orderly: true, Attributes: client.Attributes{}})(all.Group(ctx, "other"))
	wantError(t, a.CreateGroup(ctx, "billing", client.GroupSettings{MaxRetries: new(-1)}), client.CodeClient)
	wantError(t, a.CreateGroup(ctx, "billing", client.GroupSettings{MaxRetries: new(3)}), nil)
	wantError(t, a.CreateGroup(ctx, "billing", client.GroupSettings{}), client.ErrExists)
	wantResult(t, []string{"billing"})(a.Groups(ctx))
	wantResult(t, []string{"other", "test%billing"})(all.Groups(ctx))

	lane := client.Attributes{"lane.of": "billing", "lane.percent": "10"}
	wantError(t, a.CreateGroup(ctx, "canary", client.GroupSettings{Attributes: lane}), nil)
	wantError(t, a.UpdateGroup(ctx, "canary", client.GroupSettings{Attributes: client.Attributes{"lane.percent": "20"}}), nil)
	wantError(t, a.UpdateGroup(ctx, "canary", client.GroupSettings{Disabled: new(true)}), nil)
	lane["lane.percent"] = "20"
	wantResult(t, client.GroupInfo{MaxRetries: 3, Disabled: true, Attributes: lane})(a.Group(ctx, "canary"))

	wantError(t, a.DeleteGroup(ctx, "other"), client.CodeGroupNotExist)
	wantError(t, all.DeleteGroup(ctx, "other"), nil)
	wantError(t, all.UpdateGroup(ctx, "other", client.GroupSettings{}), client.CodeGroupNotExist)
}

func TestAdminManagesTopicAttributes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	a := openAdmin(t, clienttest.Start(t, 2).Option(), client.Namespace("test"))
	fifo := client.Attributes{"message.type": "FIFO"}
	wantError(t, a.SetTopicAttributes(ctx, "jobs", fifo), client.CodeTopicNotExist)
	wantError(t, a.CreateTopicWith(ctx, "jobs", 2, fifo), nil)
	wantError(t, a.CreateTopicWith(ctx, "jobs", 2, nil), client.ErrExists)
	wantError(t, a.SetTopicAttributes(ctx, "jobs", client.Attributes{"reserve.time": "24"}), nil)
	wantResult(t, client.Attributes{"message.type": "FIFO", "reserve.time": "24"})(a.TopicAttributes(ctx, "jobs"))
	for range 2 {
		wantError(t, a.SetTopicAttributes(ctx, "jobs", client.Attributes{"reserve.time": ""}), nil)
	}
	if a.SetTopicAttributes(ctx, "jobs", client.Attributes{"unknown": "1"}) == nil {
		t.Error("an unknown attribute was accepted")
	}
	wantResult(t, fifo)(a.TopicAttributes(ctx, "jobs"))
}

func TestAdminManagesOffsets(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster := client.Options(clienttest.Start(t, 1).Option(), client.Namespace("test"))
	a, p := openAdmin(t, cluster), newProducer(t, cluster)
	wantError(t, a.CreateTopic(ctx, "orders", 1), nil)
	wantError(t, a.CreateGroup(ctx, "billing", client.GroupSettings{}), nil)
	wantError(t, a.CreateGroup(ctx, "audit", client.GroupSettings{}), nil)
	var q client.Queue
	for range 3 {
		sent, err := p.Send(ctx, &client.Message{Topic: "orders", Body: []byte("m")})
		wantError(t, err, nil)
		q = sent.Queue
	}
	type changes = []client.OffsetChange
	reset := func(to client.Start) (changes, error) { return a.ResetOffsets(ctx, "billing", "orders", to) }
	wantResult(t, changes{{Queue: q, To: 3, Skipped: 3}})(reset(client.Latest()))
	wantResult(t, changes{{Queue: q, From: 3, Again: 3}})(reset(client.AtTime(time.UnixMilli(-1))))
	wantResult(t, changes{{Queue: q, To: 3, Skipped: 3}})(reset(client.AtTime(time.Now().Add(time.Hour))))
	back := client.OffsetChange{Queue: q, From: 3, To: 2, Again: 1}
	wantResult(t, back)(a.ResetQueueOffset(ctx, "billing", q, client.AtOffset(2)))
	wantResult(t, changes{{Queue: q, To: 2, Skipped: 2}})(a.CopyOffsets(ctx, "billing", "audit", "orders"))
	wantResult(t, []client.Progress{{Queue: q, Committed: 2, End: 3}})(a.Progress(ctx, "audit"))

	for _, to := range []client.Start{client.AtOffset(1), client.Committed()} {
		_, err := reset(to)
		wantError(t, err, client.CodeClient)
	}
	_, err := a.ResetQueueOffset(ctx, "billing", q, client.AtOffset(4))
	wantError(t, err, client.CodeClient)
}

func TestNewLiteGroupIsOrderly(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	a := openAdmin(t, clienttest.Start(t, 1).Option())
	lite := client.Attributes{"lite.bind.topic": "chats"}
	wantError(t, a.CreateGroup(ctx, "readers", client.GroupSettings{Attributes: lite}), nil)
	wantResult(t, client.GroupInfo{MaxRetries: 16, Orderly: true, Attributes: lite})(a.Group(ctx, "readers"))
	wantError(t, a.CreateGroup(ctx, "unordered", client.GroupSettings{Attributes: lite, Orderly: new(false)}), nil)
	wantResult(t, client.GroupInfo{MaxRetries: 16, Attributes: lite})(a.Group(ctx, "unordered"))
}
