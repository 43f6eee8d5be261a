// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// state is the state of retention that survives restarts. The file retention.json contains it:
//
//	{"day":1767225600000,"jumps":[{"by":3456000000,"watched":600000}],"floors":{"orders":1048576}}
//
// A Java broker ignores the file: it shows messages below the start of their topic as long as the log has them.
type state struct {
	Day         int64            `json:"day"`             // ageClock.day when this was written, ms; 0: not known
	Jumps       []jumpState      `json:"jumps,omitempty"` // ageClock.jumps
	TopicStarts map[string]int64 `json:"floors"`          // by topic: see Queues.SetTopicStart
	// RemovedFiles has the times of some log files that are gone, in the order of the log. See expiry.go.
	RemovedFiles []removedFile `json:"removedFiles,omitempty"`
	// RemovedInVain is reclaim.State.Vain while the disk keeps deleted files, and otherwise 0.
	RemovedInVain int64 `json:"removedInVain,omitempty"`
}

// jumpState is a clockJump in ms.
type jumpState struct {
	By      int64 `json:"by"`
	Watched int64 `json:"watched"`
}

func decodeState(b []byte) (state, error) {
	var st state
	if err := json.Unmarshal(b, &st); err != nil {
		return state{}, err
	}
	if st.TopicStarts == nil {
		return state{}, errors.New("the field floors is missing")
	}
	for topic, start := range st.TopicStarts {
		if start < 0 {
			return state{}, fmt.Errorf("start offset of topic %s is %d", topic, start)
		}
	}
	if len(st.Jumps) > maxJumps {
		return state{}, fmt.Errorf("%d jumps of the clock, at most %d are allowed", len(st.Jumps), maxJumps)
	}
	for _, jump := range st.Jumps {
		if limit := time.Duration(math.MaxInt64).Milliseconds() / (2 * maxJumps); jump.By <= 0 || jump.By > limit || jump.Watched < 0 || jump.Watched > limit {
			return state{}, fmt.Errorf("invalid jump of the clock by %d ms, watched for %d ms", jump.By, jump.Watched)
		}
	}
	return st, checkRemovedFiles(st.RemovedFiles)
}

// Load reads the state and sets the starts of topics. It is called before recovery creates the queues. If the file
// cannot be read, expired messages can be read again until the machine's clock is accepted: see beginClock.
func (c *Cleaner) Load() {
	b, err := vfs.ReadFile(c.o.FS, c.o.StatePath)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var st state
	if err == nil {
		st, err = decodeState(b)
	}
	if err != nil {
		c.o.Logger.Error("cannot read the retention state: expired messages can be visible again for up to 12 hours",
			"file", c.o.StatePath, "err", err)
		return
	}
	c.state = st
	if st.RemovedInVain > 0 {
		c.removals.Restore(st.RemovedInVain, c.o.LogDirs())
	}
	for topic, start := range st.TopicStarts {
		c.queues.SetTopicStart(topic, start)
	}
}

// Begin prepares the first round, for a log that ends at end. If a crash has taken messages back, a topic may start
// above the end: it is moved down to it, or new messages would be hidden.
func (c *Cleaner) Begin(end int64) error {
	lowered := false
	for topic, start := range c.state.TopicStarts {
		if start > end {
			c.state.TopicStarts[topic] = end
			c.queues.SetTopicStart(topic, end)
			lowered = true
		}
	}
	c.beginClock()
	if !lowered {
		return nil
	}
	return c.save(nil)
}

// beginClock continues the age clock from the last stop. If its state is not known (a Java broker wrote the store, or
// retention.json was lost), the clock may be wrong now, or may have been wrong when the newest messages were stored.
// Then the clock starts at the time of the oldest message, so that all are kept until the machine's clock is accepted.
func (c *Cleaner) beginClock() {
	c.clockMu.Lock()
	defer c.clockMu.Unlock()
	day, steady := c.o.Clock()
	c.clock = ageClock{day: day.Round(0), steady: steady}
	if c.state.Day != 0 {
		c.clock.day = time.UnixMilli(c.state.Day)
		for _, jump := range c.state.Jumps {
			c.clock.jumps = append(c.clock.jumps, clockJump{time.Duration(jump.By) * time.Millisecond, time.Duration(jump.Watched) * time.Millisecond})
		}
		return
	}
	for _, file := range c.fileTimes() {
		if at := time.UnixMilli(file.ms); at.Before(c.clock.day) {
			c.clock.day = at
		}
	}
}

// saveInterval is how often the state is written. After a crash the time since then counts as a jump of the clock.
const saveInterval = 10 * time.Minute

// saveIfDue writes the state every saveInterval.
func (c *Cleaner) saveIfDue() {
	c.clockMu.Lock()
	now := c.clock.steady
	c.clockMu.Unlock()
	if c.savedAt != 0 && now-c.savedAt < saveInterval {
		return
	}
	if err := c.save(nil); err != nil {
		c.saveFault.Failed(c.o.Logger, slog.LevelWarn, "cannot save the retention state; after a crash messages are kept for longer", "err", err)
		return
	}
	c.saveFault.Resolved(c.o.Logger, "retention state can be saved again")
}

// save writes the state durably, with new starts of topics. Starts that the log has passed are left out.
func (c *Cleaner) save(starts map[string]int64) error {
	c.clockMu.Lock()
	st := state{Day: c.clock.day.UnixMilli(), TopicStarts: maps.Clone(c.state.TopicStarts), RemovedFiles: c.state.RemovedFiles}
	for _, jump := range c.clock.jumps {
		st.Jumps = append(st.Jumps, jumpState{max(jump.by.Milliseconds(), 1), jump.watched.Milliseconds()})
	}
	now := c.clock.steady
	c.clockMu.Unlock()
	st.RemovedInVain = vainToSave(c.removals.State())
	maps.Copy(st.TopicStarts, starts)
	logMin := c.log.Min()
	maps.DeleteFunc(st.TopicStarts, func(_ string, start int64) bool { return start <= logMin })
	b, err := json.Marshal(st)
	if err == nil {
		err = vfs.ReplaceFile(c.o.FS, c.o.StatePath, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", c.o.StatePath, err)
	}
	c.state, c.savedAt = st, max(now, 1)
	return nil
}

// Close saves the state, so that the next start knows how long the broker was down.
func (c *Cleaner) Close() {
	c.clockMu.Lock()
	c.clock.update(c.o.Clock())
	c.clockMu.Unlock()
	if err := c.save(nil); err != nil {
		c.o.Logger.Warn("cannot save the retention state; after the next start messages are kept for longer", "err", err)
	}
}
