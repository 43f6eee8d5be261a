// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// saveFilters is the interval at which the file is written if a filter has changed.
const saveFilters = 10 * time.Second

// restartGrace is subtracted from the start time to get the time at which the members of all filters are assumed to have
// left, as in RocketMQ.
const restartGrace = 30 * time.Second

// filterFile is the content of consumerFilter.json.
type filterFile struct {
	FilterDataByTopic map[string]*topicFilters `json:"filterDataByTopic"`
}

type topicFilters struct {
	GroupFilterData map[string]*filterData `json:"groupFilterData"`
	Topic           string                 `json:"topic"`
}

// filterData is one filter (RocketMQ: ConsumerFilterData).
type filterData struct {
	BloomFilterData *bloomData `json:"bloomFilterData"`
	BornTime        int64      `json:"bornTime"`
	ClientVersion   int64      `json:"clientVersion"`
	ConsumerGroup   string     `json:"consumerGroup"`
	Dead            bool       `json:"dead"`
	DeadTime        int64      `json:"deadTime"`
	Expression      string     `json:"expression"`
	ExpressionType  string     `json:"expressionType"`
	FromOffset      int64      `json:"fromOffset,omitempty"` // Filter.from, which RocketMQ ignores
	Topic           string     `json:"topic"`
}

// bloomData holds the bits of a filter in the bit maps of consume queue extensions.
type bloomData struct {
	BitNum int32   `json:"bitNum"`
	BitPos []int32 `json:"bitPos"`
}

// OpenFilters reads the file at o.Path. If it cannot be read, OpenFilters only logs a warning, because the next heartbeats
// contain all filters. Run writes the file.
func OpenFilters(o FiltersOptions) *Filters {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.LogEnd == nil {
		o.LogEnd = func() int64 { return 0 }
	}
	o.FS = cmp.Or(o.FS, vfs.OS)
	f := &Filters{o: o, byName: map[filterName]*Filter{}, byTopic: map[string][]*Filter{}}
	file := versioned.File{FS: o.FS, Path: o.Path, Logger: o.Logger, Content: "consumer filters"}
	content, err := versioned.Read(file, func(c *filterFile) bool { return c.FilterDataByTopic != nil })
	if err != nil {
		o.Logger.Warn("consumer filters cannot be read; the members register them again", "err", err)
	}
	if content == nil {
		return f
	}
	var invalid nametable.Names
	for _, t := range content.FilterDataByTopic {
		if t != nil {
			f.load(t, &invalid)
		}
	}
	file.WarnInvalid(&invalid)
	return f
}

// load adds the filters of a topic that compile.
func (f *Filters) load(t *topicFilters, invalid *nametable.Names) {
	left := f.o.Now().Add(-restartGrace).UnixMilli()
	for _, d := range t.GroupFilterData {
		if d == nil {
			continue
		}
		if !nametable.ValidTopic(d.Topic) || !nametable.ValidGroup(d.ConsumerGroup) {
			invalid.Add(d.Topic + "@" + d.ConsumerGroup)
			continue
		}
		expr, err := f.o.Compile(d.Expression)
		if err != nil {
			f.o.Logger.Warn("stored consumer filter does not compile", "group", d.ConsumerGroup, "topic", d.Topic, "expression", d.Expression, "err", err)
			continue
		}
		x := f.filter(d.Topic, d.ConsumerGroup, d.Expression, d.ClientVersion, expr)
		x.born = d.BornTime
		x.from = d.FromOffset
		if b := d.BloomFilterData; b == nil || int(b.BitNum) != f.o.Bloom.Bits || !slices.Equal(b.BitPos, x.positions) {
			x.born = f.o.Now().UnixMilli() // the bit maps that there are have other bits of it
			f.dirty.Store(true)
		}
		since := left
		if d.DeadTime > 0 {
			since = d.DeadTime
		}
		f.putLocked(filterName{x.Topic, x.Group}, x.unusedSince(since))
	}
}

// Run writes the file every 10 s if a filter has changed. When ctx ends, it writes the file again and returns the error of
// that.
func (f *Filters) Run(ctx context.Context) error {
	tick := time.NewTicker(saveFilters)
	defer tick.Stop()
	failed := false
	for {
		select {
		case <-ctx.Done():
			return f.Flush()
		case <-tick.C:
		}
		f.sweep()
		switch err := f.Flush(); {
		case err != nil && !failed:
			f.o.Logger.Error("consumer filters cannot be saved; after a crash the members register them again", "err", err)
			failed = true
		case err == nil && failed:
			f.o.Logger.Info("consumer filters can be saved again", "file", f.o.Path)
			failed = false
		}
	}
}

// Flush writes the file if a filter has changed since the last write.
func (f *Filters) Flush() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if !f.dirty.Swap(false) {
		return nil
	}
	if err := statefile.Write(f.o.FS, f.o.Path, f.encode()); err != nil {
		f.dirty.Store(true)
		return fmt.Errorf("save consumer filters: %w", err)
	}
	return nil
}

// encode returns the content of the file, one topic per line.
func (f *Filters) encode() []byte {
	topics := map[string]*topicFilters{}
	for name, x := range f.all() {
		t := topics[name.topic]
		if t == nil {
			t = &topicFilters{GroupFilterData: map[string]*filterData{}, Topic: name.topic}
			topics[name.topic] = t
		}
		d := f.data(x)
		d.FromOffset = x.from
		t.GroupFilterData[name.group] = d
	}
	b := []byte(`{"filterDataByTopic":{`)
	for i, topic := range slices.Sorted(maps.Keys(topics)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '\n')
		b = javajson.Append(b, topic, javajson.Bare)
		b = append(b, ':')
		b = javajson.Append(b, topics[topic], javajson.Bare)
	}
	return append(b, "}}\n"...)
}

func (f *Filters) data(x *Filter) *filterData {
	return &filterData{
		BloomFilterData: &bloomData{BitNum: int32(f.o.Bloom.Bits), BitPos: x.positions},
		BornTime:        x.born, ClientVersion: x.Version, ConsumerGroup: x.Group, Dead: x.dead != 0, DeadTime: x.dead,
		Expression: x.Expression, ExpressionType: protocol.ExpressionSQL92, Topic: x.Topic,
	}
}

// Describe returns a filter as JSON, as in the file and in the response to QUERY_CONSUME_QUEUE (321). It returns "null" if
// there is none.
func (f *Filters) Describe(topic, group string) string {
	x := f.Get(topic, group)
	if x == nil {
		return "null"
	}
	return string(javajson.Marshal(f.data(x), javajson.Bare))
}
