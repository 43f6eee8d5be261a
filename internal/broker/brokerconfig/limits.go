// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"cmp"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/config"
)

// Limits returns the limits beyond which a broker with these settings removes unread messages. timeChosen is true if the
// operator has set fileReservedTime, which then applies to unread messages too.
func (c *Config) Limits(timeChosen bool) lossguard.Limits {
	retention := &c.Store.Retention
	expired, clean, refuse := retention.DiskLevels()
	l := lossguard.Limits{
		Time:        retention.Reserved,
		Expiry:      retention.Reserved,
		HeldPercent: lossguard.AnyUsage,
		Bytes:       cmp.Or(retention.ReservedBytes, lossguard.AnySize),
		DiskPercent: lossguard.AnyUsage,
		Checks:      c.Transactions.allChecks(),
		Disk:        retain.RulesOf(retention),
		Members:     c.Groups.MemberExpiry,
		Broadcast:   min(c.Offsets.BroadcastExpiry, c.Offsets.BroadcastMaxExpiry),
		FileBytes:   c.Store.LogFileBytes,
	}
	if !timeChosen && retention.UnreadReserved > retention.Reserved {
		l.Time = retention.UnreadReserved
		l.HeldPercent = min(expired, clean, refuse)
	}
	if retention.CleanForcibly && !retention.HoldUnread {
		l.DiskPercent = clean
	}
	l.Undecided = retention.Reserved
	if c.Transactions.CheckMax > 0 {
		l.Undecided = min(l.Undecided, l.Checks)
	}
	return l
}

// LimitSettings returns the values of the settings that can lower a limit.
func (c *Config) LimitSettings() lossguard.Settings {
	values := lossguard.Settings{}
	for _, key := range lossguard.Keys() {
		values[key], _ = config.Get(c, key)
	}
	return values
}

// RaiseLimits gives each setting its value in least, if that keeps more messages.
func (c *Config) RaiseLimits(least lossguard.Settings) {
	for key, value := range c.LimitSettings() {
		if lossguard.KeepsMore(key, least[key], value) {
			_, _ = config.Set(c, key, least[key]) // An invalid value changes nothing.
		}
	}
}

// regularChecks is the number of checks after which a broker without transactionCheckMax asks less often.
const regularChecks = 15

// allChecks returns the age of an undecided transaction after its last regular check.
func (c *TransactionConfig) allChecks() time.Duration {
	const longest = 100 * 365 * 24 * time.Hour // prevents an overflow
	total := float64(c.Timeout) + float64(c.CheckInterval)*float64(cmp.Or(c.CheckMax, regularChecks))
	return time.Duration(min(total, float64(longest)))
}
