// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

// jobQueue holds the waiting requests of a pool. Connections take turns, so that one with thousands of requests does not delay
// the others. Requests of the same connection keep their order.
type jobQueue struct {
	oldest, newest *job // all jobs by age
	conns          map[uint64]*connJobs
	turn           *connJobs // the next connection, in a ring of those with jobs
	n, bytes       int
}

// connJobs are the waiting requests of a connection.
type connJobs struct {
	id         uint64
	jobs       []*job // in order; jobs[0] is the next one
	bytes      int
	prev, next *connJobs
}

func (q *jobQueue) push(j *job) {
	c := q.conns[j.conn]
	if c == nil {
		c = &connJobs{id: j.conn}
		if q.conns == nil {
			q.conns = make(map[uint64]*connJobs)
		}
		q.conns[j.conn] = c
		if q.turn == nil {
			q.turn, c.prev, c.next = c, c, c
		} else { // the last one before the next turn
			c.prev, c.next = q.turn.prev, q.turn
			c.prev.next, c.next.prev = c, c
		}
	}
	c.jobs = append(c.jobs, j)
	if j.older = q.newest; j.older != nil {
		j.older.newer = j
	} else {
		q.oldest = j
	}
	q.newest = j
	q.n++
	q.bytes += j.bytes
	c.bytes += j.bytes
}

// pop removes the next job. The queue must not be empty.
func (q *jobQueue) pop() *job {
	c := q.turn
	q.turn = c.next
	return q.remove(c, 0)
}

// popOldest removes the job that has waited longest. The queue must not be empty.
func (q *jobQueue) popOldest() *job { return q.remove(q.conns[q.oldest.conn], 0) }

// popLargest makes room for a job of the connection with the given id. It removes and returns the newest job of the
// connection with the highest load. The load is the number of jobs, or with byBytes their total size.
//
// popLargest returns nil if the given connection is itself heavily loaded: it has at least the average load, or nearly
// the highest. For example, the given connection is A, and the only other one is B:
//   - A has 10 jobs and B has 90. popLargest removes the newest job of B.
//   - A has 60 and B has 40. The result is nil, because A has at least the average number.
//   - A has 49 and B has 50. The result is nil, because making room would only turn A into the busiest connection.
func (q *jobQueue) popLargest(id uint64, byBytes bool) *job {
	size, all := func(c *connJobs) int { return len(c.jobs) }, q.n
	if byBytes {
		size, all = func(c *connJobs) int { return c.bytes }, q.bytes
	}
	own := 0
	if c := q.conns[id]; c != nil {
		own = size(c)
	}
	if own*len(q.conns) >= all { // no need to look for a connection that floods the pool
		return nil
	}
	largest := q.turn
	for _, c := range q.conns {
		if size(c) > size(largest) {
			largest = c
		}
	}
	if size(largest) <= own+1 {
		return nil
	}
	return q.remove(largest, len(largest.jobs)-1)
}

// remove removes the first or the last job of a connection.
func (q *jobQueue) remove(c *connJobs, i int) *job {
	j := c.jobs[i]
	c.jobs[i] = nil
	if i == 0 {
		c.jobs = c.jobs[1:]
	} else {
		c.jobs = c.jobs[:i]
	}
	if len(c.jobs) == 0 {
		delete(q.conns, c.id)
		c.prev.next, c.next.prev = c.next, c.prev
		if q.turn == c {
			q.turn = c.next
		}
		if q.turn == c {
			q.turn = nil
		}
	}
	if j.older != nil {
		j.older.newer = j.newer
	} else {
		q.oldest = j.newer
	}
	if j.newer != nil {
		j.newer.older = j.older
	} else {
		q.newest = j.older
	}
	j.older, j.newer = nil, nil
	q.n--
	q.bytes -= j.bytes
	c.bytes -= j.bytes
	return j
}
