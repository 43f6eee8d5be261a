// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/reclaim"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Backlog is the size of the wanted messages of a topic, in uncompressed bytes.
type Backlog struct {
	Topic    string `json:"topic"` // is "" for the sum of many small backlogs, which stay as they are
	Firm     int64  `json:"firm"`
	Optional int64  `json:"optional"`
	Spare    int64  `json:"spare,omitempty"`
	// Unclaimed is what a topic without groups has in the log. It is spare if the backlog is small, and otherwise unwanted.
	Unclaimed int64 `json:"-"`
	// Endless is true if the topic never expires.
	Endless bool `json:"endless,omitempty"`
}

// Add adds the parts of another backlog.
func (b *Backlog) Add(other Backlog) {
	b.Firm += other.Firm
	b.Optional += other.Optional
	b.Spare += other.Spare
	b.Unclaimed += other.Unclaimed
}

// Claim is what one broker has on the disk of its log. Sizes are in bytes on that disk, except for Backlogs.
type Claim struct {
	Disk     vfs.Usage
	Bytes    int64 // is the size of the broker's log, queues, key index and segments on this disk
	Segments int64 // is the part of Bytes that segments take
	Indexes  int64 // is the part of Bytes that queues and indexes take, which leaves less room for backlogs
	// Away is the size of the segments on the disk of the data directory, if that is another one. Overflow is by how much
	// that disk is too full.
	Away, Overflow int64
	Backlogs       []Backlog
	// Saved is what compression saves in the log and in segments. SavedInBacklogs is the most of it that can belong to
	// the backlogs.
	Saved, SavedInBacklogs int64
	// Removals says which of the broker's removed files still take space.
	Removals reclaim.State
}

// Shares says how much of each backlog may stay, in bytes. Each field can be Unlimited.
type Shares struct {
	// Small is the size up to which the spare and the unclaimed part of a backlog together stay whole.
	Small int64
	// SpareCap is the size to which the other spare parts must shrink, and OptionalCap that for the optional parts.
	SpareCap, OptionalCap int64
}

// AllStays makes no backlog shrink.
var AllStays = Shares{Small: Unlimited, SpareCap: Unlimited, OptionalCap: Unlimited}

// Verdict is what the brokers on a disk must do.
type Verdict struct {
	Shares
	// Limit is the size that all backlogs can reach if they compress like the present data. It serves only for warnings
	// and for the order of work. Firm is the size of their firm parts.
	Limit, Firm int64
	// Vacant is how many bytes of segments can come from another disk before a backlog has to shrink.
	Vacant int64
	// Refused has the topics that must get no new messages, with the size of their firm parts at all brokers.
	Refused map[string]int64
}

// Unlimited is a cap that every backlog meets.
const Unlimited int64 = math.MaxInt64

const (
	// smallPercent is the part of a disk up to which the smallest backlogs are neither removed nor refused.
	smallPercent = 5
	// resumePercent is the part of Verdict.Limit to which the firm backlogs must shrink before a refusal ends.
	resumePercent = 97
	// endlessPercent is the part of Verdict.Limit from which the firm and optional backlogs stop a topic that never expires.
	// The rest is for small topics and for what arrives until the next verdict, so that no optional backlog shrinks for it.
	endlessPercent = 85
)

// Judge returns the verdict for the claims on a disk. refusePercent is the usage above which all sends are refused.
// refusing is true if the last verdict has refused a topic.
//
// Backlogs may fill five sixths of the space below refusePercent that other data leave. By default, that is 75 % of a
// disk that has no other data. The rest is for moves, and for the topics whose groups keep up.
//
// Backlogs count as if compression had saved as much in them as it can have. So a backlog shrinks or is refused only if
// it really takes that space.
//
// No backlog shrinks while the disk keeps deleted files.
func Judge(claims []Claim, disk vfs.Usage, refusePercent int, refusing bool) Verdict {
	disk = uncompressed(disk, claims)
	used := disk.Total - disk.Free
	other := used
	keepsDeleted := false
	var v Verdict
	var backlogs []Backlog
	var away, overflow, wanted, optional int64
	var data, allSaved, saved int64
	firmByTopic := map[string]int64{}
	endless := map[string]bool{}
	for _, c := range claims {
		other -= c.Bytes - c.Indexes
		if c.Removals.KeepsDeleted {
			keepsDeleted = true
		} else { // Otherwise each removal would lower the limit, and so cause the next one.
			other -= c.Removals.Pending + c.Removals.Vain
		}
		data += c.Bytes - c.Indexes
		allSaved += c.Saved
		saved += c.SavedInBacklogs
		away += c.Away
		overflow = max(overflow, c.Overflow)
		backlogs = append(backlogs, c.Backlogs...)
	}
	for _, b := range backlogs {
		v.Firm += b.Firm
		optional += b.Optional
		wanted += b.Firm + b.Optional + b.Spare
		if b.Endless {
			endless[b.Topic] = true
		}
		if b.Topic != "" {
			firmByTopic[b.Topic] += b.Firm
		}
	}
	full := disk.Usable() / 100 * int64(refusePercent)
	onDisk := max(full-max(other, 0), 0) / 6 * 5
	limit := onDisk + max(away-overflow, 0)
	v.Limit = limit + max(saved, scale(limit, allSaved, data+away))
	v.Vacant = max(onDisk-(wanted-saved-away), 0)
	firm := v.Firm - saved // The firm parts take at least that.
	smallRoom := disk.Usable() / 100 * smallPercent
	// Spare messages must not bring the disk near a refusal, so they may get only a fifth of smallRoom.
	left := full/9*8 - max(other, 0) - (firm - away)
	v.Shares = divide(backlogs, limit-firm, smallRoom, min(max(left, smallRoom/5), smallRoom))
	if keepsDeleted {
		v.SpareCap = Unlimited
		v.OptionalCap = Unlimited
	}

	threshold := func(bytes int64) int64 {
		if refusing {
			return bytes / 100 * resumePercent
		}
		return bytes
	}
	if used < threshold(full/6*5) { // Nothing goes, and nobody is refused, while the disk itself has room.
		v.SpareCap = Unlimited
		v.OptionalCap = Unlimited
	} else if firm >= threshold(limit) {
		v.Refused = withoutSmallest(firmByTopic, smallRoom)
		return v
	}
	nearly := func(bytes int64) int64 { return threshold(bytes / 100 * endlessPercent) }
	if len(endless) > 0 && optional > smallRoom && used >= nearly(full/6*5) && firm+optional >= nearly(limit) {
		v.Refused = withoutSmallest(firmByTopic, smallRoom)
		maps.DeleteFunc(v.Refused, func(topic string, _ int64) bool { return !endless[topic] })
	}
	return v
}

// scale returns bytes * part / whole without an overflow, or 0 if whole is not positive.
func scale(bytes, part, whole int64) int64 {
	if whole <= 0 {
		return 0
	}
	return int64(min(float64(bytes)*float64(part)/float64(whole), math.MaxInt64/4))
}

// Postpone changes a verdict while compression makes room: no backlog shrinks, and no refusal begins. refusing is as for
// Judge.
func (v *Verdict) Postpone(refusing bool) {
	v.SpareCap = Unlimited
	v.OptionalCap = Unlimited
	if !refusing {
		v.Refused = nil
	}
}

// compressedRatio is by how much the claims must exceed the used space of a disk to show that it compresses. A smaller
// excess can come from a claim that is a round old.
const compressedRatio = 1.25

// uncompressed returns the usage of a disk in the bytes of the claims, which are larger if the file system compresses.
func uncompressed(disk vfs.Usage, claims []Claim) vfs.Usage {
	var claimed int64
	for _, c := range claims {
		claimed += c.Bytes - c.Indexes
	}
	used := disk.Total - disk.Free
	if used <= 0 || float64(claimed) < compressedRatio*float64(used) {
		return disk
	}
	ratio := min(float64(claimed)/float64(used), math.MaxInt64/4/float64(disk.Total))
	for _, bytes := range []*int64{&disk.Total, &disk.Free, &disk.Available} {
		*bytes = int64(float64(*bytes) * ratio)
	}
	return disk
}

// divide gives out the room that the firm parts leave. It serves the parts in this order: small optional ones, small spare
// ones, the other optional ones, the other spare ones. The optional parts count on at least smallRoom, and the spare ones
// on what these leave of leastRoom.
func divide(backlogs []Backlog, room, smallRoom, leastRoom int64) (s Shares) {
	forOptional := max(room, smallRoom)
	room = max(room, leastRoom)
	var optional, candidates, spare []int64
	for _, b := range backlogs {
		if b.Topic == "" {
			room -= b.Optional + b.Spare
			forOptional -= b.Optional + b.Spare
			continue
		}
		optional = append(optional, b.Optional)
		candidates = append(candidates, b.Spare+b.Unclaimed)
	}
	_, smallOptional := smallest(optional, smallRoom)
	small, smallSpare := smallest(candidates, min(smallRoom, room-smallOptional))
	s.Small = small
	room -= smallSpare
	s.OptionalCap = capOf(optional, forOptional-smallSpare)
	for _, b := range backlogs {
		if b.Topic == "" {
			continue
		}
		room -= min(b.Optional, s.OptionalCap)
		if !s.isSmall(b) {
			spare = append(spare, b.Spare)
		}
	}
	s.SpareCap = capOf(spare, room)
	return s
}

func (s Shares) isSmall(b Backlog) bool { return b.Spare+b.Unclaimed <= s.Small }

// smallest returns the limit up to which some sizes fit into a budget together, and their sum. It sorts sizes.
func smallest(sizes []int64, budget int64) (limit, sum int64) {
	slices.Sort(sizes)
	var below int64 // is the sum of the sizes that are smaller than the present one
	for i, size := range sizes {
		if i > 0 && size > sizes[i-1] {
			below = sum
		}
		sum += size
		if sum > budget {
			return size - 1, below
		}
	}
	return Unlimited, sum
}

// withoutSmallest removes the smallest entries from sizes, as long as their sum stays within a budget.
func withoutSmallest(sizes map[string]int64, budget int64) map[string]int64 {
	bySize := func(a, b string) int { return cmp.Or(cmp.Compare(sizes[a], sizes[b]), cmp.Compare(a, b)) }
	for _, topic := range slices.SortedFunc(maps.Keys(sizes), bySize) {
		budget -= sizes[topic]
		if budget < 0 {
			break
		}
		delete(sizes, topic)
	}
	return sizes
}

// capOf returns the size to which the largest of some sizes must shrink, so that all fit into a budget. The smaller ones
// stay whole. It returns Unlimited if all fit already. It sorts sizes.
func capOf(sizes []int64, budget int64) int64 {
	slices.Sort(sizes)
	budget = max(budget, 0)
	for i, size := range sizes {
		if share := budget / int64(len(sizes)-i); size > share {
			return share
		}
		budget -= size
	}
	return Unlimited
}
