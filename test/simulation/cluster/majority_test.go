// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// farDelay is the time that a packet needs to or from a far server.
const farDelay = 15 * time.Millisecond

// With the feature majority, a send waits for two of three replicas. The model has no rule that lets a failover lose a
// message, so these runs have the same guarantees as all others. The promise begins when the upgrade is finished.
var _ = register(
	feature{
		name: "majority", share: 0.4, anywhere: true, needs: []string{"far-server"}, never: []string{"upgrade"},
		fits:     func(s shape) bool { return s.replicas == 3 || (s.replicas == 0 && s.servers == 3) },
		settings: map[string]string{"allAckInSyncStateSet": "false", "inSyncReplicas": "2", "minInSyncReplicas": "0", "failUnconfirmedSends": "true"},
	},
	// Only the feature majority turns it on. The replicas of the far server then lack the newest messages.
	feature{name: "far-server", fits: clustered, start: func(w *world, rng *rand.Rand) {
		if w.has("impaired-server") { // Its time limit is for one bad server beside two good ones.
			return
		}
		far := pick(rng, w.servers())
		// The delay begins with the clients, because other features expect to create their topics in little time.
		slow := sync.OnceFunc(func() { w.network.Slow(virtual.Around(far.Host), virtual.Link{Delay: farDelay}) })
		w.client(func(context.Context) { slow() })
	}},
)
