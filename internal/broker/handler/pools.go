// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package handler

import (
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
)

// Pools holds the pools of a broker. A pool is a queue with a limited number of goroutines for one kind of request that
// may block. Requests that do not block, such as most sends and pulls, need no pool: they run on the goroutine that
// reads the connection.
type Pools struct {
	// Send runs the sends that must wait, for example until their topic is auto-created. It also runs the requests with
	// which consumers return failed messages for a retry.
	Send        *router.Pool
	Pull        *router.Pool // runs pulls that read from disk, pops, and acknowledgements that may block
	Transaction *router.Pool // runs commits and rollbacks whose half message is not in memory
	Reply       *router.Pool
	Query       *router.Pool // runs requests that look something up on disk, such as queries by key or by id
	Admin       *router.Pool
	// Stats runs the admin requests that read many queues. They have their own pool so that they do not delay the admin
	// requests that change something.
	Stats     *router.Pool
	Heartbeat *router.Pool // runs heartbeats that may block, such as those that create a consumer group
	Offset    *router.Pool // runs searches for offsets by time
	Backup    *router.Pool
	Mirror    *router.Pool // runs the requests of a mirror cluster that copies this broker
	Takeover  *router.Pool // runs requests that ask whether this replica could become the master
	Rebalance *router.Pool // runs queue assignments, which may ask a name server for a route
}

// heartbeatWorkers is the number of goroutines for heartbeats that create a consumer group. Each of these heartbeats
// waits until its group is on disk.
//
// The number is large because all waiting heartbeats share one fsync. RocketMQ's heartbeatThreadPoolNums would be too
// small: it can be as low as 2, and 20,000 new groups would then need 10,000 fsync calls.
const heartbeatWorkers = 1024

// NewPools returns the pools of a broker, with the sizes of its settings.
func NewPools(c *brokerconfig.PoolConfig) *Pools {
	pool := func(name string, workers, capacity int, wait time.Duration, forClient bool) *router.Pool {
		if !c.FastFailure {
			wait = 0
		}
		return router.NewPool(router.PoolConfig{
			Name:      name,
			Workers:   workers,
			Capacity:  capacity,
			MaxWait:   wait,
			ForClient: forClient,
		})
	}
	return &Pools{
		Send:        pool("send", c.SendWorkers, c.SendCapacity, c.SendWait, false),
		Pull:        pool("pull", c.PullWorkers, c.PullCapacity, c.PullWait, true),
		Transaction: pool("transaction", c.TransactionWorkers, c.TransactionCapacity, c.TransactionWait, false),
		Reply:       pool("reply", c.ReplyWorkers, c.ReplyCapacity, 0, false),
		Query:       pool("query", c.QueryWorkers, c.QueryCapacity, 0, false),
		Admin:       pool("admin", c.AdminWorkers, c.AdminCapacity, c.AdminWait, false),
		Stats:       pool("admin stats", max(c.AdminWorkers/4, 1), c.AdminCapacity, c.AdminWait, true),
		Heartbeat:   pool("heartbeat", heartbeatWorkers, c.HeartbeatCapacity, c.HeartbeatWait, true),
		Offset:      pool("offset", c.OffsetWorkers, c.OffsetCapacity, 0, true),
		Mirror:      pool("mirror", 16, 100, 0, true),
		Takeover:    pool("check takeover", 2, 20, 0, true),
		Backup:      pool("backup", 4, 100, 0, true),
		Rebalance:   pool("load balance", c.BalanceWorkers, c.BalanceCapacity, 0, true),
	}
}

// ByProcessor returns the pools that appear in the metric rocketmq_processor_watermark. The key of
// each is the name of the RocketMQ thread pool that runs the same requests.
func (p *Pools) ByProcessor() map[string]*router.Pool {
	return map[string]*router.Pool{
		"send":             p.Send,
		"pull":             p.Pull,
		"reply":            p.Reply,
		"query_message":    p.Query,
		"admin":            p.Admin,
		"transaction":      p.Transaction,
		"heartbeat":        p.Heartbeat,
		"consumer_manager": p.Offset,
	}
}
