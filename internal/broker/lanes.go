// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
)

// lanes holds the lanes of a broker. A lane is a queue with a limited number of goroutines for one kind of request that
// may block. Requests that do not block, such as most sends and pulls, need no lane: they run on the goroutine that
// reads the connection.
type lanes struct {
	// send runs the sends that must wait, for example until their topic is auto-created. It also runs the requests with
	// which consumers return failed messages for a retry.
	send        *router.Lane
	pull        *router.Lane // runs pulls that read from disk, pops, and acknowledgements that may block
	transaction *router.Lane // runs commits and rollbacks whose half message is not in memory
	reply       *router.Lane
	query       *router.Lane // runs requests that look something up on disk, such as queries by key or by id
	admin       *router.Lane
	// stats runs the admin requests that read many queues. They have their own lane so that they do not delay the admin
	// requests that change something.
	stats     *router.Lane
	heartbeat *router.Lane // runs heartbeats that may block, such as those that create a consumer group
	offset    *router.Lane // runs searches for offsets by time
	backup    *router.Lane
	mirror    *router.Lane // runs the requests of a mirror cluster that copies this broker
	takeover  *router.Lane // runs requests that ask whether this replica could become the master
	rebalance *router.Lane // runs queue assignments, which may ask a name server for a route
}

// heartbeatWorkers is the number of goroutines for heartbeats that create a consumer group. Each of these heartbeats
// waits until its group is on disk.
//
// The number is large because all waiting heartbeats share one fsync. RocketMQ's heartbeatThreadPoolNums would be too
// small: it can be as low as 2, and 20,000 new groups would then need 10,000 fsync calls.
const heartbeatWorkers = 1024

func newLanes(c *LaneConfig) *lanes {
	lane := func(name string, workers, capacity int, wait time.Duration, forClient bool) *router.Lane {
		if !c.FastFailure {
			wait = 0
		}
		return router.NewLane(router.LaneConfig{
			Name:      name,
			Workers:   workers,
			Capacity:  capacity,
			MaxWait:   wait,
			ForClient: forClient,
		})
	}
	return &lanes{
		send:        lane("send", c.SendWorkers, c.SendCapacity, c.SendWait, false),
		pull:        lane("pull", c.PullWorkers, c.PullCapacity, c.PullWait, true),
		transaction: lane("transaction", c.TransactionWorkers, c.TransactionCapacity, c.TransactionWait, false),
		reply:       lane("reply", c.ReplyWorkers, c.ReplyCapacity, 0, false),
		query:       lane("query", c.QueryWorkers, c.QueryCapacity, 0, false),
		admin:       lane("admin", c.AdminWorkers, c.AdminCapacity, c.AdminWait, false),
		stats:       lane("admin stats", max(c.AdminWorkers/4, 1), c.AdminCapacity, c.AdminWait, true),
		heartbeat:   lane("heartbeat", heartbeatWorkers, c.HeartbeatCapacity, c.HeartbeatWait, true),
		offset:      lane("offset", c.OffsetWorkers, c.OffsetCapacity, 0, true),
		mirror:      lane("mirror", 16, 100, 0, true),
		takeover:    lane("check takeover", 2, 20, 0, true),
		backup:      lane("backup", 4, 100, 0, true),
		rebalance:   lane("load balance", c.BalanceWorkers, c.BalanceCapacity, 0, true),
	}
}

// byProcessor returns the goroutine pools (lanes) that appear in the metric rocketmq_processor_watermark. The key of
// each is the name of the RocketMQ thread pool that runs the same requests.
func (l *lanes) byProcessor() map[string]*router.Lane {
	return map[string]*router.Lane{
		"send":             l.send,
		"pull":             l.pull,
		"reply":            l.reply,
		"query_message":    l.query,
		"admin":            l.admin,
		"transaction":      l.transaction,
		"heartbeat":        l.heartbeat,
		"consumer_manager": l.offset,
	}
}
