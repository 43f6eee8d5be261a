// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// stopNoticeLifetime ends the announcement of a stop that never happens, which would block the stops of other servers.
const stopNoticeLifetime = 5 * time.Minute

// releaseLifetime ends a release that no waiting command has taken up, so that it does not end a later wait.
const releaseLifetime = 30 * time.Second

// stopNotice holds what 'goddard cluster may-stop' has announced about this server. The notice is only in memory, so it
// ends with the process. The controller does not act on it, see package maystop.
type stopNotice struct {
	// draining is Config.Stopping. A server that drains counts as reserved without an announcement.
	draining func() bool

	mu      vsync.Mutex
	stage   string
	expires time.Time
}

// set replaces the notice. A waiting command repeats its announcement, which does not undo a release.
func (n *stopNotice) set(stage string, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if stage == protocol.StopWaiting && n.stage == protocol.StopReleased && !now.After(n.expires) {
		return
	}
	n.stage = stage
	n.expires = now.Add(stopNoticeLifetime)
	if stage == protocol.StopReleased {
		n.expires = now.Add(releaseLifetime)
	}
}

// stageAt returns protocol.ClusterState.Stop.
func (n *stopNotice) stageAt(now time.Time) string {
	if n.draining != nil && n.draining() {
		return protocol.StopReserved
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if now.After(n.expires) {
		return ""
	}
	return n.stage
}

// announceStop serves 900201.
func (qs *queries) announceStop(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.AnnounceStopRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	stages := []string{protocol.StopWaiting, protocol.StopReleased, protocol.StopReserved}
	if q.Stage != "" && !slices.Contains(stages, q.Stage) {
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest,
			"the stage of a stop must be %s or empty", strings.Join(stages, ", "))
	}
	qs.stop.set(q.Stage, time.Now())
	return &remoting.Command{}, nil
}
