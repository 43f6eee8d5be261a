// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// awaitCA returns the CA of a cluster with a key, once all servers have a certificate from it.
func (w *world) awaitCA() (status *protocol.CAStatus) {
	w.do("read the CA", func() (err error) {
		if status, err = clusteradmin.ReadCA(w.ctx, w.admin()); err == nil && len(status.Authorities) == 0 {
			err = fmt.Errorf("there is none: %s", status.Missing)
		}
		return err
	})
	w.awaitTrust(status)
	return status
}

// replaceCA takes the steps of docs/operate/security.md. Rules: the CA changes only by these steps, clients that know only the
// old CA work until the last step, and then all servers use the new one.
func replaceCA(w *world, rng *rand.Rand) {
	var both, last *protocol.CAStatus
	w.do("begin to replace the CA", func() (err error) {
		both, err = clusteradmin.ChangeCA(w.ctx, w.admin(), protocol.ChangeCAHeader{Action: protocol.BeginCA})
		return err
	})
	if len(both.Authorities) != 2 || both.Authorities[0].ID != w.ca.Authorities[0].ID {
		w.must(fmt.Errorf("the cluster has the CAs %+v, want %+v and a next one", both.Authorities, w.ca.Authorities))
	}
	w.sleep(upTo(rng, 3*time.Second))
	w.awaitTrust(w.ca)
	w.do("finish replacing the CA", func() (err error) {
		last, err = clusteradmin.ChangeCA(w.ctx, w.admin(), protocol.ChangeCAHeader{Action: protocol.FinishCA, Next: both.Authorities[1].ID})
		return err
	})
	w.ca = last
	w.awaitTrust(w.ca)
}

// awaitTrust waits until a client that trusts only some CAs has verified each server.
func (w *world) awaitTrust(trusted *protocol.CAStatus) {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(trusted.PEM()))
	dial := tlsconfig.DialerOver(w.operator.Dial, config)
	pending := w.servers()
	w.do("clients verify all servers", func() error {
		for ; len(pending) > 0; pending = pending[1:] {
			ctx, cancel := context.WithTimeout(w.ctx, 5*time.Second)
			conn, err := dial(ctx, pending[0].addr())
			cancel()
			if err != nil {
				return fmt.Errorf("%s: %w", pending[0], err)
			}
			_ = conn.Close()
		}
		return nil
	})
}
