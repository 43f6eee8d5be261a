// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// RetentionTime is the setting that applies to unread messages too when an operator sets it.
	RetentionTime = "fileReservedTime"
	// TimeChosen is the key in Settings that says whether an operator has set RetentionTime. It is no setting.
	TimeChosen = "timeChosen"
)

// Settings holds values of the settings that can lower a limit, by key, as config.Get returns them.
type Settings map[string]string

// Keys returns the settings that can lower a limit.
func Keys() []string { return slices.Concat(slices.Collect(maps.Values(settingsOf))...) }

// KeepsMore reports whether a value of a setting keeps messages that another value would remove.
func KeepsMore(key, value, than string) bool {
	switch key {
	case "holdUnreadMessages":
		return value == "true" && than == "false"
	case "cleanFileForciblyEnable", TimeChosen:
		return value == "false" && than == "true"
	}
	a, errA := strconv.ParseInt(value, 10, 64)
	b, errB := strconv.ParseInt(than, 10, 64)
	if key == "fileReservedBytes" || key == "transactionCheckMax" { // 0 means no limit.
		a = cmp.Or(a, math.MaxInt64)
		b = cmp.Or(b, math.MaxInt64)
	}
	return IsLimit(key) && errA == nil && errB == nil && a > b
}

// raisedTo returns s with each value of least that it lacks, or that keeps more.
func (s Settings) raisedTo(least Settings) Settings {
	raised := Settings{}
	maps.Copy(raised, s)
	for key, value := range least {
		if own, found := s[key]; !found || KeepsMore(key, value, own) {
			raised[key] = value
		}
	}
	return raised
}

// above returns the values in s that keep more than those in other.
func (s Settings) above(other Settings) Settings {
	higher := maps.Clone(s)
	maps.DeleteFunc(higher, func(key, value string) bool { return !KeepsMore(key, value, other[key]) })
	return higher
}

// without returns s without some keys. TimeChosen goes with RetentionTime.
func (s Settings) without(keys []string) Settings {
	rest := maps.Clone(s)
	maps.DeleteFunc(rest, func(key, _ string) bool { return slices.Contains(keys, settingOf(key)) })
	return rest
}

// keysOf returns the sorted settings in s that belong to a limit.
func (s Settings) keysOf(limit protocol.Limit) []string {
	var keys []string
	for key := range s {
		if key = settingOf(key); slices.Contains(settingsOf[limit], key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func settingOf(key string) string {
	if key == TimeChosen {
		return RetentionTime
	}
	return key
}

// limitsFile is the content of limits.json.
type limitsFile struct {
	Settings Settings `json:"settings,omitempty"`

	// Releases up to 1.5.0 have saved these limits instead.
	Hours       int64 `json:"hours,omitempty"`
	Bytes       int64 `json:"bytes,omitempty"`
	DiskPercent int64 `json:"diskPercent,omitempty"`
	HeldPercent int64 `json:"heldPercent,omitempty"`
}

// settings returns the settings in the file, or those that follow from its limits.
func (f *limitsFile) settings() Settings {
	if f.Settings != nil || f.Bytes == 0 {
		return f.Settings
	}
	s := Settings{"fileReservedBytes": strconv.FormatInt(f.Bytes, 10)}
	if f.HeldPercent < AnyUsage {
		s[TimeChosen] = "false"
		s["unreadReservedTime"] = strconv.FormatInt(f.Hours, 10)
	} else {
		s[RetentionTime] = strconv.FormatInt(f.Hours, 10)
	}
	if f.DiskPercent == AnyUsage {
		s["holdUnreadMessages"] = "true"
	}
	return s
}
