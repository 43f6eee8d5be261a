// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

// VIEW_MESSAGE_BY_ID also returns records that an election can still remove. The confirmed log ends here:
//
//	master and slave  at the end of the log: there are no elections
//	DLedger           at commitLogMaxOffset, which is the committed position, at every member
//	controllers       where the shortest log of the in-sync set ends; at the end of the log once the master is fenced

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RocketMQ 5 scans its whole timer wheel for each GET_BROKER_RUNTIME_INFO, so that request is sent sparingly.
const (
	beginInterval = 5 * time.Second        // if GET_BROKER_HA_STATUS has the end of the log
	endInterval   = 250 * time.Millisecond // otherwise, while the mirror has the whole log
)

// logRange is what is known about the log, in positions of the source.
type logRange struct {
	begin, confirmed, written int64

	started int64     // when the broker started, Unix milliseconds
	asked   time.Time // for the runtime info
	askHA   bool      // GET_BROKER_HA_STATUS is expected to work: at a master of RocketMQ 5 without DLedger
}

func (s *source) Range(ctx context.Context) (mirror.Range, error) {
	if err := s.updateRange(ctx); err != nil {
		return mirror.Range{}, err
	}
	return mirror.Range{Begin: s.fileStart(s.log.begin), Confirmed: s.mirrorEnd(s.log.confirmed), Written: s.mirrorEnd(s.log.written)}, nil
}

// mirrorEnd returns where the mirror ends when it has the source up to end. If the last record has full properties, the result is too large
// until that record was read.
func (s *source) mirrorEnd(end int64) int64 {
	switch {
	case s.kind != kindDLedger:
		return end
	case s.at != nil && s.at.source == end:
		return s.at.mirror
	}
	return paddedEnd(end, entryHeader, s.link.FileSize)
}

func (s *source) updateRange(ctx context.Context) error {
	l := &s.log
	if l.askHA {
		if time.Since(l.asked) >= beginInterval {
			if err := s.readRuntimeInfo(ctx); err != nil {
				return err
			}
		}
		var status protocol.HAStatus
		if err := s.callJSON(ctx, protocol.GetBrokerHAStatus, &status); err != nil && !refused(err) {
			return err
		}
		if l.askHA = status.Master; l.askHA {
			l.written = status.MasterLogEnd
			l.confirmed = max(l.confirmed, l.begin, s.replicated(&status))
			return nil
		}
	}
	if s.at != nil && s.at.source >= l.written && s.link.Settings["timerWheelEnable"] == "true" && !sleep.For(ctx, endInterval-time.Since(l.asked)) {
		return ctx.Err()
	}
	if err := s.readRuntimeInfo(ctx); err != nil {
		return err
	}
	if s.kind == kindController {
		if err := s.checkFenced(ctx); err != nil {
			return err
		}
	}
	l.confirmed = l.written
	return nil
}

// replicated returns how much of a master's log all brokers have that can be elected, or 0 if that is unknown.
func (s *source) replicated(status *protocol.HAStatus) int64 {
	end, missing := status.MasterLogEnd, status.InSyncSlaves
	if s.kind != kindController {
		return end
	}
	for _, c := range status.Connections {
		if c.InSync {
			end, missing = min(end, c.Reported), missing-1
		}
	}
	if missing != 0 {
		return 0
	}
	return end
}

func (s *source) readRuntimeInfo(ctx context.Context) error {
	var info protocol.KVTable
	if err := s.callJSON(ctx, protocol.GetBrokerRuntimeInfo, &info); err != nil {
		return err
	}
	l := &s.log
	for name, value := range map[string]*int64{"commitLogMinOffset": &l.begin, "commitLogMaxOffset": &l.written, "bootTimestamp": &l.started} {
		n, err := strconv.ParseInt(info.Table[name], 10, 62)
		if err != nil {
			return fmt.Errorf("read %s of %s: %w", name, s.link.Addr, err)
		}
		*value = max(n, 0) // a log without files begins at -1
	}
	l.asked = time.Now()
	return nil
}

// checkFenced returns an error unless the broker is a master that was made to refuse messages. A master that the controllers have replaced
// loses the id 0, and may cut its log.
func (s *source) checkFenced(ctx context.Context) error {
	body, err := s.call(ctx, protocol.GetBrokerConfig, nil)
	if err != nil {
		return err
	}
	properties, err := config.ParseProperties(body)
	if err != nil {
		return fmt.Errorf("read the settings of %s: %w", s.link.Addr, err)
	}
	settings := map[string]string{}
	for _, p := range properties {
		settings[p.Key] = p.Value
	}
	if id, role := settings["brokerId"], settings["brokerRole"]; id != "0" || role != "SLAVE" {
		return fmt.Errorf("%s does not answer %s as the master of %s (brokerId=%s, brokerRole=%s)",
			s.link.Addr, protocol.CodeName(protocol.GetBrokerHAStatus), s.link.Group, id, role)
	}
	return nil
}

func (s *source) callJSON(ctx context.Context, code int32, result any) error {
	body, err := s.call(ctx, code, nil)
	if err != nil {
		return err
	}
	if err := javajson.Unmarshal(body, result); err != nil {
		return fmt.Errorf("decode the response of %s to %s: %w", s.link.Addr, protocol.CodeName(code), err)
	}
	return nil
}
