// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// AttrPausedMembers is the attribute of a consumer group that lists its paused members. A paused member stays
// connected, but gets no messages. The entries are client ids, host names or IP addresses. They are escaped like the
// segments of a URL path, and separated by commas. Goddard only.
const AttrPausedMembers = "paused.members"

// maxPausedBytes is the maximum length of the value of AttrPausedMembers. Each pull and pop of the group reads it.
const maxPausedBytes = 16 << 10

// PauseMemberHeader is the header of PAUSE_MEMBER (900810, Goddard only), which adds one entry to AttrPausedMembers, or
// removes it. The request changes no other entry and no other setting, so concurrent requests do not undo each other.
type PauseMemberHeader struct {
	Group  string `header:"group,required"`
	Member string `header:"member,required"` // a client id, a host name or an IP address
	Resume bool   `header:"resume,omitempty"`
}

// HasPausedMembers reports whether AttrPausedMembers has an entry. c may be nil.
func (c *SubscriptionGroupConfig) HasPausedMembers() bool {
	return c != nil && c.Attributes[AttrPausedMembers] != ""
}

// PausedMembers returns the entries of AttrPausedMembers. c may be nil.
func (c *SubscriptionGroupConfig) PausedMembers() (entries []string) {
	if !c.HasPausedMembers() {
		return nil
	}
	for escaped := range strings.SplitSeq(c.Attributes[AttrPausedMembers], ",") {
		if entry, err := url.PathUnescape(escaped); err == nil && entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries
}

// Pauses reports whether the group has paused the client with an id and an address (ip:port). c may be nil.
func (c *SubscriptionGroupConfig) Pauses(clientID, addr string) bool {
	return slices.ContainsFunc(c.PausedMembers(), func(entry string) bool { return NamesClient(entry, clientID, addr) })
}

// NamesClient reports whether an entry of AttrPausedMembers names a client: by its client id, by the host in that id,
// or by the IP address in addr (ip:port). The name of an HTTP consumer also names the puller that acts for it.
//
// clientID is "" for a connection that has sent no heartbeat yet. Such a connection matches the client ids that begin
// with its IP address, so that a paused client gets no messages between a reconnect and its next heartbeat.
func NamesClient(entry, clientID, addr string) bool {
	host := entry
	if clientID == "" {
		host = HostOfClient(entry)
	} else if entry == clientID || IsPullerOf(clientID, entry) || strings.EqualFold(entry, HostOfClient(clientID)) {
		return true
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	from, err := netip.ParseAddrPort(addr)
	return err == nil && from.Addr().Unmap().WithZone("") == ip.Unmap().WithZone("")
}

// PullerInstance marks the client id of a puller, which is a consumer that a server runs on behalf of an HTTP consumer.
// The id consists of the name of the HTTP consumer, an @, this text and a random part.
const PullerInstance = "goddard-http#"

// IsPullerOf reports whether clientID belongs to a puller of the HTTP consumer with the given name.
func IsPullerOf(clientID, name string) bool {
	rest, found := strings.CutPrefix(clientID, name)
	return found && strings.HasPrefix(rest, "@"+PullerInstance)
}

// HostOfClient returns the part of a client id before the first @. gRPC clients put their host name there, and classic
// clients their IP address.
func HostOfClient(clientID string) string {
	host, _, _ := strings.Cut(clientID, "@")
	return host
}

// WithPause returns a copy of the settings to which a PAUSE_MEMBER request has been applied.
func (c *SubscriptionGroupConfig) WithPause(h *PauseMemberHeader) (*SubscriptionGroupConfig, error) {
	if h.Member == "" {
		return nil, Errorf(InvalidParameter, "the member is empty: give a client id, a host name or an IP address")
	}
	entries := slices.DeleteFunc(c.PausedMembers(), func(entry string) bool { return entry == h.Member })
	if !h.Resume {
		entries = append(entries, h.Member)
	}
	slices.Sort(entries)
	for i, entry := range entries {
		entries[i] = url.PathEscape(entry)
	}
	list := strings.Join(entries, ",")
	if err := CheckPausedMembers(list); err != nil {
		return nil, err
	}
	return c.WithPausedList(list), nil
}

// WithPausedList returns a copy of the settings in which AttrPausedMembers has the value list. "" removes the attribute.
func (c *SubscriptionGroupConfig) WithPausedList(list string) *SubscriptionGroupConfig {
	next := c.Clone()
	if list == "" {
		delete(next.Attributes, AttrPausedMembers)
		return next
	}
	if next.Attributes == nil {
		next.Attributes = map[string]string{}
	}
	next.Attributes[AttrPausedMembers] = list
	return next
}

// CheckPausedMembers returns an error if a text is not a valid value of AttrPausedMembers.
func CheckPausedMembers(list string) error {
	if len(list) > maxPausedBytes {
		return Errorf(InvalidParameter, "%s would have %d bytes, at most %d are allowed: resume members that are gone",
			AttrPausedMembers, len(list), maxPausedBytes)
	}
	if _, err := url.PathUnescape(list); err != nil {
		return Errorf(InvalidParameter, "%s is not valid: change it with 'goddard group pause'", AttrPausedMembers)
	}
	return nil
}
