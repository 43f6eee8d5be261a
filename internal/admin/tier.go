// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	tierPatience = 10 * time.Second // for which a request is repeated while the broker fetches messages from the tiered store
	tierPause    = 100 * time.Millisecond
)

// call sends a request to a broker. It repeats the request while the broker waits for a slow tiered store.
func (a *Admin) call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	for began := time.Now(); ; {
		resp, err := a.callOnce(ctx, addr, req)
		if err != nil || resp.Code != protocol.SystemError || !strings.Contains(resp.Remark, protocol.TierFetching) || time.Since(began) > tierPatience {
			return resp, err
		}
		select {
		case <-ctx.Done():
			return resp, nil
		case <-time.After(tierPause):
		}
	}
}

// NoticeTier passes a warning to Config.Notice if changes of attributes have made a topic tiered, and some brokers have no tiered store.
func (a *Admin) NoticeTier(ctx context.Context, t Target, changed *protocol.TopicConfig) {
	if hours := changed.Attributes["+tiered.local.time"]; hours == "" || hours == "-1" || a.notice == nil {
		return
	}
	all, _ := a.BrokerSettings(ctx, t) // the user may lack the right
	var without []string
	for _, s := range all {
		if s.Values["tieredStoreURL"] == "" {
			without = append(without, s.Server)
		}
	}
	if len(without) > 0 {
		a.notice("tieredStoreURL is not set at " + strings.Join(without, ", ") + ": until it is, no log file with messages of topic " + changed.TopicName + " is removed there")
	}
}
