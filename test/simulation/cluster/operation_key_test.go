// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
)

// besideKey leaves out the features that add servers or sites, which would need copies of the key files.
var besideKey = []string{
	"normal", "pop", "ordered", "by-key", "timed", "transactions", "dedup", "merged", "idle", "dead-letters", "grpc", "latency",
	"http-consumers", "listener", "settings", "definitions", "users", "elect", "recreate", "resize", "reset", "kill",
	"restart", "power-loss", "crash-point", "cut", "one-way-cut", "lost-disk", "distant-link", "slow-disk",
}

// With the feature cluster-key, the servers have a cluster key, and so a CA. The operator changes both during the
// faults.
var _ = register(feature{
	name:      "cluster-key",
	share:     0.1,
	fits:      clustered,
	only:      besideKey,
	prepare:   createKey,
	configure: func(s *server, c *node.Config) { c.ClusterKey.File = s.w.keyFile(s.Host) },
	start:     func(w *world, _ *rand.Rand) { w.ca = w.awaitCA() },
	operation: func(w *world, rng *rand.Rand) {
		changeKey(w, rng)
		replaceCA(w, rng)
	},
	check: func(w *world) { w.awaitTrust(w.ca) },
})

// keyFile returns the path of the key file of a host. Servers read these files from the real disk.
func (w *world) keyFile(host string) string { return filepath.Join(w.keyDir, host+".key") }

// writeKey replaces a key file in one step.
func (w *world) writeKey(path, key string) {
	w.must(os.WriteFile(path+".new", []byte(key), 0o600))
	w.must(os.Rename(path+".new", path))
}

func createKey(w *world) {
	w.keyDir = w.t.TempDir()
	key := strings.Repeat("first key ", 4)
	w.writeKey(w.keyFile(operatorHost), key)
	for _, s := range w.servers() {
		w.writeKey(w.keyFile(s.Host), key)
	}
}

// operatorDialer returns the function with which commands connect. It uses the key that the operator has now.
func (w *world) operatorDialer() func(context.Context, string) (net.Conn, error) {
	if w.keyDir == "" {
		return w.operator.Dial
	}
	return w.openKey(w.keyFile(operatorHost)).Dial
}

func (w *world) openKey(path string) *clusterkey.Key {
	key, err := clusterkey.Open(clusterkey.Config{File: path, Dialer: w.operator})
	w.must(err)
	return key
}

// changeKey takes the steps of docs/operate/security.md#the-cluster-key. Rule: afterwards, each server accepts only the new key.
func changeKey(w *world, rng *rand.Rand) {
	own, text := w.keyFile(operatorHost), fmt.Sprintf("%016x%016x", rng.Uint64(), rng.Uint64())
	w.writeKey(own+"-next", text)
	oldKey, newKey := w.openKey(own), w.openKey(own+"-next")

	for _, s := range w.servers() {
		w.logf("%s gets the next key", s)
		w.writeKey(w.keyFile(s.Host)+".next", text)
		w.sleep(upTo(rng, 2*time.Second))
	}
	w.awaitKey("all servers accept the next key", newKey, true)

	w.writeKey(own, text)
	w.inject(w.connectOperator) // faults use the connection of the operator, too

	w.model.disturbed(func() { // requests on connections with the old key can fail once
		for _, s := range w.servers() {
			w.logf("%s gives up the old key", s)
			w.must(os.Rename(w.keyFile(s.Host)+".next", w.keyFile(s.Host)))
			w.sleep(upTo(rng, 3*time.Second))
		}
		w.sleep(time.Second) // servers read the files once a second
	})
	w.awaitKey("all servers refuse the old key", oldKey, false)
	w.awaitKey("all servers accept the new key", newKey, true)
}

// awaitKey waits until each server has accepted a connection with a key, or has refused it because of the key.
func (w *world) awaitKey(what string, key *clusterkey.Key, accepted bool) {
	pending := w.servers()
	w.do(what, func() error {
		for ; len(pending) > 0; pending = pending[1:] {
			ctx, cancel := context.WithTimeout(w.ctx, 5*time.Second)
			conn, err := key.Dial(ctx, pending[0].addr())
			cancel()
			if err == nil {
				_ = conn.Close()
			}
			asExpected := err == nil
			if !accepted {
				asExpected = clusterkey.IsMismatch(err)
			}
			if !asExpected {
				return fmt.Errorf("the connection to %s has the error %v", pending[0], err)
			}
		}
		return nil
	})
}
