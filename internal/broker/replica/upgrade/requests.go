// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package upgrade

// GET_UPGRADE (902500) and FINISH_UPGRADE (902501), and the requests to the controllers (902502, 902503). Goddard only.

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Routes returns the routes of both requests. Their handlers wait for other servers.
func (u *Upgrade) Routes(pool *router.Pool) []router.Route {
	return []router.Route{
		{Code: protocol.GetUpgrade, Name: "upgrade status", Access: router.Get.On(router.Cluster), Handle: u.serveStatus, Pool: pool},
		{Code: protocol.FinishUpgrade, Name: "finish upgrade", Access: router.Update.On(router.Cluster).AtSettledMaster(), Handle: u.serveFinish, Pool: pool},
	}
}

const (
	requestTimeout    = 4 * time.Second // below the time for which tools wait
	controllerTimeout = 1500 * time.Millisecond
)

func (u *Upgrade) serveStatus(*remoting.Exchange) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return &remoting.Command{Body: javajson.Marshal(new(u.Status(ctx)), javajson.Standard)}, nil
}

func (u *Upgrade) serveFinish(x *remoting.Exchange) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if err := u.Finish(ctx); err != nil {
		return nil, protocol.Errorf(protocol.IllegalOperation, "%v", err)
	}
	return u.serveStatus(x)
}

// Controllers sends the requests of a broker to its controllers.
type Controllers struct {
	Client  *remoting.Client
	Addrs   func() []string
	Cluster string // id of the controllers' cluster; "": unknown
	Group   string

	failures atomic.Uint32 // selects the controller to ask
}

// Ask sends a request to one controller after the other until one responds. Each forwards it to the leader.
func (c *Controllers) Ask(ctx context.Context, code int32) (s protocol.UpgradeStatus, err error) {
	addrs := c.Addrs()
	for range addrs {
		s, err = c.askOne(ctx, addrs[c.failures.Load()%uint32(len(addrs))], code)
		switch {
		case protocol.HasCode(err, protocol.RequestCodeNotSupported), err == nil && s.Newest < dataformat.Current:
			// The upgrade that older controllers have finished still counts, so that its features keep working.
			older := protocol.UpgradeBlocker{Step: "upgrade all servers with a controller", Older: true}
			return protocol.UpgradeStatus{Finished: s.Finished, Blockers: []protocol.UpgradeBlocker{older}}, nil
		case err == nil, protocol.HasCode(err, protocol.ControllerInvalidRequest):
			return s, err
		}
		c.failures.Add(1)
	}
	return s, fmt.Errorf("check that most controllers run (%w)", err)
}

func (c *Controllers) askOne(ctx context.Context, addr string, code int32) (s protocol.UpgradeStatus, err error) {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	req := &remoting.Command{Code: code, Header: header.Of(&protocol.UpgradeHeader{Group: c.Group})}
	if c.Cluster != "" {
		req.Fields.Add(protocol.ControllerClusterField, c.Cluster)
	}
	resp, err := response.Check(c.Client.Call(ctx, addr, req))
	if err != nil {
		return s, err
	}
	err = javajson.Unmarshal(resp.Body, &s)
	return s, err
}
