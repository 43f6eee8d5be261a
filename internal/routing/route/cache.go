// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of a Cache.
type Config struct {
	Refresh time.Duration // interval at which all cached routes are requested again
	Logger  *slog.Logger
	// Changed, if set, is called for each route that is new or has changed. It runs on the goroutine that has
	// requested the route, and must not block.
	Changed func(*Route)
	// MaxTopics limits the number of cached routes. 0 means no limit.
	MaxTopics int
}

// DefaultConfig returns a Config with a refresh interval of 30 seconds and a logger that discards everything.
func DefaultConfig() Config {
	return Config{Refresh: 30 * time.Second, Logger: slog.New(slog.DiscardHandler)}
}

// Cache stores the routes of the topics that a client uses. Its methods may be called concurrently.
type Cache struct {
	cfg     Config
	servers *NameServers

	// mu guards the fields below.
	mu     sync.Mutex
	routes map[string]cached
	// requests holds a channel for each topic whose route is being requested. The channel is closed when the request
	// ends.
	requests map[string]chan struct{}
	// brokers holds the broker groups of all cached routes, by name.
	brokers map[string]cachedBroker
}

type cached struct {
	*Route
	received time.Time
}

type cachedBroker struct {
	Broker
	routes int // number of routes that contain the broker
}

// NewCache returns an empty cache.
func NewCache(cfg Config, servers *NameServers) *Cache {
	return &Cache{
		cfg:      cfg,
		servers:  servers,
		routes:   map[string]cached{},
		requests: map[string]chan struct{}{},
		brokers:  map[string]cachedBroker{},
	}
}

// Get returns the route of a topic. If the route is not cached, Get requests it from a name server and blocks.
// Concurrent calls for the same topic share one request. If the topic does not exist, the error is a
// *protocol.Error with the code TopicNotExist.
func (c *Cache) Get(ctx context.Context, topic string) (*Route, error) {
	return c.get(ctx, topic, 0, func() (*Route, error) { return c.fetch(ctx, topic) })
}

// GetRecent returns a route of the topic that is not older than maxAge, and requests a new route if necessary. If
// no name server responds, GetRecent returns the cached route, regardless of its age. If the topic no longer
// exists, GetRecent removes the route from the cache and returns an error.
func (c *Cache) GetRecent(ctx context.Context, topic string, maxAge time.Duration) (*Route, error) {
	r, err := c.get(ctx, topic, maxAge, func() (*Route, error) { return c.fetch(ctx, topic) })
	if err == nil {
		return r, nil
	}
	if protocol.CodeOf(err) == protocol.TopicNotExist {
		c.Forget(topic)
		return nil, err
	}
	if old, ok := c.Cached(topic); ok {
		return old, nil
	}
	return nil, err
}

func (c *Cache) fetch(ctx context.Context, topic string) (*Route, error) {
	data, err := Fetch(ctx, c.servers, topic)
	if err != nil {
		return nil, err
	}
	return New(topic, data), nil
}

// GetOrTemplate returns the route to use for sending to a topic. If the topic does not exist, it returns the route of
// the template topic (normally TBW102), limited to the given number of queues per broker. Each broker in that route
// auto-creates the topic when it receives its first message for the topic. GetOrTemplate blocks like Get.
//
// If the cached route is older than maxAge, GetOrTemplate requests it again. If that fails, it returns the cached
// route. A maxAge of 0 accepts any age.
func (c *Cache) GetOrTemplate(
	ctx context.Context, topic, template string, queues int32, maxAge time.Duration,
) (*Route, error) {
	return c.get(ctx, topic, maxAge, func() (*Route, error) {
		r, err := c.fetchOrTemplate(ctx, topic, template, queues)
		if old, ok := c.Cached(topic); ok && (err != nil || (r.Template && !old.Template)) {
			// Use the cached route even if the name server says that the topic does not exist. The topic's only broker
			// may just be restarting, and the template's route would move the keys to other brokers.
			return old, nil
		}
		return r, err
	})
}

func (c *Cache) fetchOrTemplate(ctx context.Context, topic, template string, queues int32) (*Route, error) {
	r, err := c.fetch(ctx, topic)
	if protocol.CodeOf(err) != protocol.TopicNotExist || template == "" {
		return r, err
	}
	data, templateErr := fetchRoute(ctx, c.servers, protocol.RouteRequest{Topic: template, NewTopic: topic})
	if protocol.CodeOf(templateErr) == protocol.TopicNotExist {
		// Neither the topic nor the template for auto-created topics (normally TBW102) exists. Return the error about
		// the topic, because the caller has asked for that name.
		return nil, err
	}
	if templateErr != nil {
		return nil, templateErr
	}
	// A broker with the topic may have registered while the template's route was being fetched. So ask for the topic
	// again, and prefer its real route. The template's route may list queues that the topic does not have, and sends to
	// those would fail until the next route refresh.
	if r, err := c.fetch(ctx, topic); protocol.CodeOf(err) != protocol.TopicNotExist {
		return r, err
	}
	return asTemplate(topic, data, queues), nil
}

// get returns the cached route of a topic if the route is younger than maxAge. A maxAge of 0 accepts any age. If the
// route is missing or too old, get calls fetch and caches the result. If several goroutines need the same topic, only
// one fetches the route, and the others wait.
func (c *Cache) get(
	ctx context.Context, topic string, maxAge time.Duration, fetch func() (*Route, error),
) (*Route, error) {
	for {
		c.mu.Lock()
		if r := c.routes[topic]; r.Route != nil && (maxAge == 0 || time.Since(r.received) < maxAge) {
			c.mu.Unlock()
			return r.Route, nil
		}
		other := c.requests[topic]
		if other == nil {
			done := make(chan struct{})
			c.requests[topic] = done
			c.mu.Unlock()
			return c.request(topic, done, fetch)
		}
		c.mu.Unlock()
		select {
		case <-other:
			// Another goroutine has finished requesting this route, so look in the cache again. If its request has
			// failed, this goroutine sends its own.
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for route of topic %s: %w", topic, ctx.Err())
		}
	}
}

func (c *Cache) request(topic string, done chan struct{}, fetch func() (*Route, error)) (*Route, error) {
	defer func() {
		c.mu.Lock()
		delete(c.requests, topic)
		c.mu.Unlock()
		close(done)
	}()
	r, err := fetch()
	if err != nil {
		return nil, err
	}
	return c.store(r), nil
}

// store adds r to the cache, calls Config.Changed, and returns r. If the cache already has an equal route, store
// only resets the age of that route and returns it.
func (c *Cache) store(r *Route) *Route {
	c.mu.Lock()
	if old := c.routes[r.Topic]; old.Equal(r) {
		c.routes[r.Topic] = cached{old.Route, time.Now()}
		c.mu.Unlock()
		return old.Route
	}
	c.setLocked(r.Topic, r)
	for topic := range c.routes {
		if c.cfg.MaxTopics == 0 || len(c.routes) <= c.cfg.MaxTopics {
			break
		}
		if topic != r.Topic {
			c.setLocked(topic, nil)
		}
	}
	c.mu.Unlock()
	if r.Omitted > 0 {
		c.cfg.Logger.Warn("topic has too many queues, some are not used: reduce the number of queues",
			"topic", r.Topic, "omitted", r.Omitted, "limit", protocol.MaxQueues)
	}
	if c.cfg.Changed != nil {
		c.cfg.Changed(r)
	}
	return r
}

// Cached returns the route of a topic if it is in the cache. It does not block.
func (c *Cache) Cached(topic string) (*Route, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.routes[topic].Route
	return r, r != nil
}

// Forget removes the route of a topic from the cache.
func (c *Cache) Forget(topic string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setLocked(topic, nil)
}

// Refresh requests the route of a topic and stores it in the cache. If the request fails, the cached route stays in
// use, even if the topic no longer exists.
func (c *Cache) Refresh(ctx context.Context, topic string) (*Route, error) {
	r, err := c.fetch(ctx, topic)
	if err != nil {
		return nil, err
	}
	return c.store(r), nil
}

// Topics returns the topics whose routes are in the cache, in sorted order.
func (c *Cache) Topics() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.routes))
}

// Run refreshes all cached routes at the configured interval until ctx ends. It returns nil.
func (c *Cache) Run(ctx context.Context) error {
	tick := time.NewTicker(c.cfg.Refresh)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			c.refreshAll(ctx)
		}
	}
}

func (c *Cache) refreshAll(ctx context.Context) {
	for _, topic := range c.Topics() {
		_, err := c.Refresh(ctx, topic)
		switch {
		case err == nil || ctx.Err() != nil:
		case errors.Is(err, ErrNoNameServer):
			c.cfg.Logger.Warn("cannot refresh routes, cached routes stay in use", "topic", topic, "err", err)
			return // no name server responds, so the requests for the other topics would fail too
		default:
			c.cfg.Logger.Debug("cannot refresh route, cached route stays in use", "topic", topic, "err", err)
		}
	}
}

// Broker returns the broker group with the given name, if a cached route contains it.
func (c *Cache) Broker(name string) (Broker, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b, ok := c.brokers[name]
	return b.Broker, ok
}

// Brokers returns the broker groups of all cached routes, sorted by name.
func (c *Cache) Brokers() []Broker {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []Broker
	for _, name := range slices.Sorted(maps.Keys(c.brokers)) {
		all = append(all, c.brokers[name].Broker)
	}
	return all
}

// setLocked replaces the cached route of a topic, or removes the route if r is nil.
//
// It also keeps c.brokers up to date. The addresses in r replace any older addresses of the same broker groups. A
// broker group is removed when no cached route contains it any more.
func (c *Cache) setLocked(topic string, r *Route) {
	old := c.routes[topic].Route
	delete(c.routes, topic)
	if r != nil {
		c.routes[topic] = cached{r, time.Now()}
		for _, b := range r.Brokers {
			c.brokers[b.Name] = cachedBroker{b, c.brokers[b.Name].routes + 1}
		}
	}
	if old == nil {
		return
	}
	for _, b := range old.Brokers {
		k := c.brokers[b.Name]
		k.routes--
		if k.routes == 0 {
			delete(c.brokers, b.Name)
		} else {
			c.brokers[b.Name] = k
		}
	}
}

// Fetch requests the route of a topic from the name servers, and returns it in the form in which it was received.
// It does not use a cache.
func Fetch(ctx context.Context, servers *NameServers, topic string) (*protocol.TopicRouteData, error) {
	return fetchRoute(ctx, servers, protocol.RouteRequest{Topic: topic})
}

func fetchRoute(ctx context.Context, servers *NameServers, req protocol.RouteRequest) (*protocol.TopicRouteData, error) {
	topic := req.Topic
	req.AcceptStandardJSONOnly = true
	resp, err := servers.Call(ctx, &remoting.Command{Code: protocol.GetRouteInfoByTopic, Header: header.Of(&req)})
	if err != nil {
		return nil, fmt.Errorf("request route of topic %s: %w", topic, err)
	}
	if err := response.Error(resp); err != nil {
		return nil, err
	}
	data := new(protocol.TopicRouteData)
	if err := javajson.Unmarshal(resp.Body, data); err != nil {
		return nil, fmt.Errorf("decode route of topic %s: %w", topic, err)
	}
	return data, nil
}
