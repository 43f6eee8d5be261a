// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Routes returns the routes of GET_LISTENERS and SET_LISTENER. The name server of the process must have them, if there is one.
func (s *Server) Routes() []router.Route {
	return []router.Route{
		{Code: protocol.GetListeners, Name: "GET_LISTENERS", Access: router.Get.On(router.Cluster), Handle: s.list},
		{
			Code:   protocol.SetListener,
			Name:   "SET_LISTENER",
			Access: router.Update.On(router.Cluster),
			Handle: s.set,
			Pool:   s.setPool,
		},
	}
}

func (s *Server) list(*remoting.Exchange) (*remoting.Command, error) {
	list := protocol.ListenerList{Servers: s.d.NameServers()}
	for _, l := range s.listeners {
		info := l.Info()
		info.Groups = map[string]string{}
		for _, g := range s.directory.now.Load().groups {
			if slot := l.slotOf(g); slot != mainSlot {
				info.Groups[g.name] = l.address(slot, info.Bind)
			}
		}
		list.Listeners = append(list.Listeners, info)
	}
	return &remoting.Command{Body: javajson.Marshal(&list, javajson.Standard)}, nil
}

func (s *Server) set(x *remoting.Exchange) (*remoting.Command, error) {
	var h protocol.SetListenerHeader
	if err := header.Decode(x.Request.Fields, &h); err != nil {
		return nil, err
	}
	l := s.listenerNamed(h.Name)
	if l == nil {
		return nil, protocol.Errorf(protocol.QueryNotFound, "this server has no listener %.64q: --listener creates one", h.Name)
	}
	if h.Reset {
		h.Advertised = l.cfg.Advertised
	} else if err := l.cfg.CheckAdvertised(h.Advertised); err != nil {
		return nil, protocol.Errorf(protocol.InvalidParameter, "%v", err)
	}
	s.advertise(l, h.Advertised)
	s.d.Logger.Info("the advertised address of a listener has changed", "listener", h.Name, "advertised", h.Advertised, "by", x.Conn.RemoteAddr())
	return s.list(x)
}
