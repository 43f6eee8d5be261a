// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// deadlines holds the queues with leases, with the lowest checkAt first (heap.Interface).
type deadlines []*queue

func (d deadlines) Len() int           { return len(d) }
func (d deadlines) Less(i, j int) bool { return d[i].checkAt < d[j].checkAt }

func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].heapAt, d[j].heapAt = i, j
}

func (d *deadlines) Push(x any) {
	q := x.(*queue)
	q.heapAt, *d = len(*d), append(*d, q)
}

func (d *deadlines) Pop() any {
	last := len(*d) - 1
	q := (*d)[last]
	(*d)[last], q.heapAt = nil, -1
	*d = (*d)[:last]
	return q
}
