// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"errors"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// slowCopy needs ten minutes for a comparison, and responds to nothing from a time on.
type slowCopy struct{ freezes time.Time }

func (s slowCopy) ServeCommand(x *remoting.Exchange) {
	takes, reply := time.Duration(0), x.ReplyTo()
	if x.Request.Code == protocol.CheckTakeover {
		takes = 10 * time.Minute
	}
	if time.Until(s.freezes) > takes {
		time.AfterFunc(takes, func() { reply.Send(&remoting.Command{Body: []byte("[]")}) })
	}
}

func TestComparisonLastsWhileTheCopyResponds(t *testing.T) {
	for situation, row := range map[string]struct {
		freezes, ends time.Duration
		want          error
	}{
		"it responds": {time.Hour, 11 * time.Minute, nil},
		"it freezes":  {3 * time.Minute, 5 * time.Minute, errSilent},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			l, began := testport.Listen(t), time.Now()
			server := remoting.NewServer(slowCopy{began.Add(row.freezes)}, remoting.DefaultConfig())
			go func() { _ = server.Serve(l) }()
			defer func() { _ = server.Close() }()
			a, err := admin.New(admin.Config{NameServers: []string{l.Addr().String()}, Dial: testport.Dialer(t)})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = a.Close() }()
			err = AwaitTakeover(t.Context(), a, l.Addr().String(), nil)
			if took := time.Since(began); !errors.Is(err, row.want) || took > row.ends {
				t.Errorf("error %v after %v, want %v", err, took, row.want)
			}
		})
	}
}
