// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

// This file finds the settings that cut clients off. Brokers refuse none of them, because RocketMQ's tools and test
// containers depend on that.

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	permission  = "brokerPermission"
	brokerRole  = "brokerRole"
	acceptsFrom = "startAcceptSendRequestTimeStamp"
	minInSync   = "minInSyncReplicas"
	inSync      = "inSyncReplicas"
)

var (
	// ownAddressKeys are the settings with the address of one broker.
	ownAddressKeys = []string{"brokerIP1", "brokerIP2", "listenPort", "mappedHost", "mappedPort"}
	// peerAddressKeys are the settings with the addresses of other servers.
	peerAddressKeys = []string{"namesrvAddr", "controllerAddr", "haMasterAddress"}
	// outageKeys are the settings about which Outages can warn.
	outageKeys = slices.Concat(ownAddressKeys, peerAddressKeys, []string{permission, brokerRole, acceptsFrom, minInSync, inSync, refusalLevel})
)

func isOutageKey(key string) bool { return slices.Contains(outageKeys, key) }

// endsMapping reports whether a value gives a broker its own address back.
func endsMapping(key, value string) bool {
	value = strings.TrimSpace(value)
	return (key == "mappedHost" && value == "") || (key == "mappedPort" && value == "0")
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // Brokers refuse another text.
	return n
}

// Outages returns the warnings about sends or deliveries that stop, and about addresses.
func (r *SettingsReview) Outages() (all Warnings) {
	for _, key := range r.keys() {
		switch {
		case key == permission:
			all = append(all, r.permissions()...)
		case slices.Contains(ownAddressKeys, key), slices.Contains(peerAddressKeys, key):
			all = append(all, r.address(key)...)
		case isOutageKey(key):
			if found := r.changedMasters(key, func(b *reviewed, s protocol.SettingPreview) bool { return r.stopsSends(b, key, s) }); len(found) > 0 {
				all = append(all, Warning{Outage, protocol.Say("with %s=%s, sends fail at %s",
					key, found[0].Settings[key].New, titles(found))})
			}
		}
	}
	if slices.ContainsFunc(r.query.Unset, isOutageKey) {
		if i := slices.IndexFunc(r.brokers, func(b reviewed) bool { return b.noPreview }); i >= 0 {
			all = append(all, Warning{Unchecked, protocol.Say("%s cannot tell to which values the settings return", r.brokers[i].Title())})
		}
	}
	return all
}

// changedMasters is like where, for the masters at which a setting gets another value that has an effect.
func (r *SettingsReview) changedMasters(key string, holds func(*reviewed, protocol.SettingPreview) bool) []reviewed {
	return r.where(key, func(b *reviewed, s protocol.SettingPreview) bool {
		return b.ID == protocol.MasterID && s.New != s.Old && (s.Unused == "" || key == refusalLevel) && holds(b, s)
	})
}

// stopsSends reports whether a new value makes the sends to a master fail, as the cluster is now.
func (r *SettingsReview) stopsSends(b *reviewed, key string, s protocol.SettingPreview) bool {
	running := r.running[b.Addr]
	elected := running["enableControllerMode"] == "true"
	lacksCopies := number(s.New) > max(number(s.Old), r.brokersOf(b.Name))
	switch key {
	case brokerRole:
		return !elected && s.New == "SLAVE"
	case acceptsFrom:
		return number(s.New) > time.Now().UnixMilli()
	case refusalLevel:
		return usedRefusalLevel(s.New) < min(usedRefusalLevel(s.Old), int(b.DiskPercent)+1)
	case minInSync:
		return elected && lacksCopies
	case inSync:
		waits := running[brokerRole] == "SYNC_MASTER"
		if elected {
			waits = running["allAckInSyncStateSet"] != "true"
		}
		return waits && lacksCopies
	}
	return false
}

// brokersOf returns the number of registered brokers in a broker group.
func (r *SettingsReview) brokersOf(group string) (count int64) {
	for _, n := range r.cluster {
		if n.Name == group {
			count++
		}
	}
	return count
}

// permissions returns the warnings about brokerPermission. Closing some broker groups is a drain, which a script may begin.
func (r *SettingsReview) permissions() (all Warnings) {
	losing := func(may func(int32) bool) []reviewed {
		return r.changedMasters(permission, func(_ *reviewed, s protocol.SettingPreview) bool {
			return may(int32(number(s.Old))) && !may(int32(number(s.New)))
		})
	}
	if closed := losing(protocol.CanWrite); len(closed) > 0 && r.staysOpenWithout(closed) {
		all = append(all, Warning{Sends, protocol.Say(
			"producers no longer send to %s, so topics without another broker group accept no messages", titles(closed))})
	} else if len(closed) > 0 {
		all = append(all, Warning{Outage, protocol.Say(
			"the cluster then accepts no messages, because all its broker groups are closed for sends")})
	}
	if closed := losing(protocol.CanRead); len(closed) > 0 {
		all = append(all, Warning{Outage, protocol.Say("consumers get no more messages from %s", titles(closed))})
	}
	return all
}

// staysOpenWithout reports whether another master than the closed ones takes sends.
func (r *SettingsReview) staysOpenWithout(closed []reviewed) bool {
	for _, n := range r.cluster {
		closes := slices.ContainsFunc(closed, func(b reviewed) bool { return b.Addr == n.Addr })
		if n.ID == protocol.MasterID && !closes && protocol.CanWrite(int32(number(r.running[n.Addr][permission]))) {
			return true
		}
	}
	return false
}

// address returns the warning about a setting with an address. The end of a mapping is a repair, which a script may make.
func (r *SettingsReview) address(key string) Warnings {
	found := r.where(key, func(_ *reviewed, s protocol.SettingPreview) bool { return s.New != s.Old && s.Unused == "" })
	if len(found) == 0 {
		return nil
	}
	at, value := titles(found), found[0].Settings[key].New
	switch {
	case endsMapping(key, value):
		return Warnings{{Setting, protocol.Say("without %s, clients get the own address of %s", key, at)}}
	case slices.Contains(ownAddressKeys, key):
		return Warnings{{Outage, protocol.Say(
			"with %s=%s, %s announces another address. If that is wrong, even this tool may no longer reach it", key, value, at)}}
	}
	return Warnings{{Outage, protocol.Say("with %s=%s, %s turns to other servers. If they are wrong, it leaves the cluster",
		key, value, at)}}
}
