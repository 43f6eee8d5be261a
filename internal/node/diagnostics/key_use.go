// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"cmp"
	"encoding/json"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// serverKeyUse serves GET_SERVER_KEY_USE. Only administrators get the uses. But a name server that runs alone knows
// neither uses nor administrators, and must be able to say so.
func (s *Service) serverKeyUse(x *remoting.Exchange, _ struct{}) ([]byte, error) {
	use := s.d.Gate.Guard.Use(time.Time{})
	use.Refused = nil
	if len(use.Keys) > 0 {
		if err := s.d.Gate.Check(s.d.Gate.Caller(x), router.Manage.On(router.Cluster), "read the use of keys"); err != nil {
			return nil, err
		}
	}
	return json.Marshal(use)
}

// clusterKeyUse serves GET_CLUSTER_KEY_USE. It adds the knowledge of all servers to that of this one.
func (s *Service) clusterKeyUse(x *remoting.Exchange, q diagnosis.Query) ([]byte, error) {
	found, err := s.gather(x.Context(), diagnosis.Query{Cluster: q.Cluster})
	if err != nil {
		return nil, err
	}
	guard, own := s.d.Gate.Guard, s.d.Describe().name()
	servers := make([]diagnosis.Witness, len(found.Servers))
	parallel.For(askedAtOnce, len(servers), func(i int) {
		w := &servers[i]
		w.Addr = found.Servers[i].Addr
		w.Error = found.Servers[i].Error
		if w.Error != "" || w.Addr == own {
			return
		}
		var use auth.Use
		body, err := s.d.Call.Ask(x.Context(), diagnosis.PeerTimeout, w.Addr, protocol.GetServerKeyUse, struct{}{})
		switch err = cmp.Or(err, json.Unmarshal(body, &use)); {
		case errors.Is(err, diagnosis.ErrUnsupported):
			w.Error = diagnosis.ErrNoKeyUse.Error()
		case err != nil:
			w.Error = err.Error()
		default:
			w.Since = use.Since
			guard.AddUse(use)
		}
	})
	use := guard.Use(time.Time{})
	for i := range servers {
		if servers[i].Addr == own {
			servers[i].Since = use.Since
		}
	}
	return json.Marshal(diagnosis.KeyReport{Now: s.d.Now(), Keys: use.Keys, Servers: servers})
}
