// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Identity returns the text that chooses the group of a message with an id and a list of keys, in a topic with a deduplication window.
func (r *Route) Identity(id, keys string) string {
	if r.DedupByKey {
		if set := message.KeySet([]byte(keys)); set != nil {
			return string(set)
		}
	}
	return id
}

// Homes chooses the broker group for a message of a topic with a deduplication window, so that a repeated message reaches the window
// that has the first one. The zero value is ready, and its methods may be called concurrently.
type Homes struct {
	mu      sync.Mutex
	byTopic map[string]*topicHomes
	swept   time.Time
}

// topicHomes holds the groups among which the messages of a topic are divided.
type topicHomes struct {
	groups []string
	route  *Route               // the latest
	used   time.Time            // last
	lost   map[string]time.Time // groups that are not in route, and when they last were
}

// lostHomeTime is how long a group keeps its messages after all its brokers have left the route. They are probably restarting.
const lostHomeTime = 2 * time.Minute

// Of returns the group of a message with an identity, see Route.Identity. The group may have no master now. It returns "" if no group accepts messages.
func (h *Homes) Of(r *Route, identity string, now time.Time) string {
	return Home(h.groups(r, now), identity)
}

func (h *Homes) groups(r *Route, now time.Time) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.swept) > lostHomeTime {
		h.swept = now
		maps.DeleteFunc(h.byTopic, func(_ string, t *topicHomes) bool { return now.Sub(t.used) > lostHomeTime })
	}
	old := h.byTopic[r.Topic]
	if old != nil && old.route == r && len(old.lost) == 0 {
		old.used = now
		return old.groups
	}
	t := &topicHomes{groups: slices.Clone(r.Homes), route: r, used: now, lost: map[string]time.Time{}}
	inRoute := func(name string) bool { _, ok := r.Broker(name); return ok }
	if old != nil && slices.ContainsFunc(old.groups, inRoute) { // otherwise the topic was created again elsewhere
		for _, name := range old.groups {
			seen, lost := old.lost[name]
			if !lost {
				seen = old.used
			}
			if !inRoute(name) && now.Sub(seen) < lostHomeTime {
				t.groups, t.lost[name] = append(t.groups, name), seen
			}
		}
	}
	if h.byTopic == nil {
		h.byTopic = map[string]*topicHomes{}
	}
	h.byTopic[r.Topic] = t
	return t.groups
}

// Home returns the group with the highest weight for a text (rendezvous hashing), or "" if there is none. So a new group takes texts from
// the others, and no text moves between them. Servers and clients of all versions must agree on the result.
func Home(groups []string, text string) string {
	if len(groups) == 1 {
		return groups[0]
	}
	best, most, own := "", uint64(0), hashOf(text)
	for _, name := range groups {
		if weight := mix(own ^ hashOf(name)); best == "" || weight > most {
			best, most = name, weight
		}
	}
	return best
}

func hashOf(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text)) // never fails
	return mix(h.Sum64())
}

// mix makes each bit of the result depend on all bits of x (the finalizer of SplitMix64).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
