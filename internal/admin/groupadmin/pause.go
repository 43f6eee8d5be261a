// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PausedMembers returns the client ids and hosts that the group has paused at any broker, sorted.
func (configs GroupConfigs) PausedMembers() (entries []string) {
	for _, c := range configs {
		entries = append(entries, c.PausedMembers()...)
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// PausedBy returns the first of the entries of PausedMembers that names a client, or "".
func PausedBy(entries []string, clientID, addr string) string {
	for _, entry := range entries {
		if protocol.NamesClient(entry, clientID, addr) {
			return entry
		}
	}
	return ""
}

// PauseResult is the effect of PauseMember or ResumeMember on the members that are connected.
type PauseResult struct {
	Brokers []admin.Broker // that have applied the change
	Clients []string       // the ids of the members that the value names, sorted
	// Active is the number of members that are not paused after the change.
	Active int
	// StillPausedBy has the other entries that keep some of Clients paused after ResumeMember.
	StillPausedBy []string
}

// PauseMember takes the members with a client id, host name or IP address out of a group. The pause also applies to
// clients that connect later, so it is no error if none is connected. If the result is not nil, it is valid also with
// an error.
func PauseMember(ctx context.Context, a *admin.Conn, t admin.Target, group, member string) (*PauseResult, error) {
	return changePause(ctx, a, t, &protocol.PauseMemberHeader{Group: group, Member: member})
}

// ResumeMember ends a pause. member must be the value that PauseMember was given.
func ResumeMember(ctx context.Context, a *admin.Conn, t admin.Target, group, member string) (*PauseResult, error) {
	return changePause(ctx, a, t, &protocol.PauseMemberHeader{Group: group, Member: member, Resume: true})
}

func changePause(
	ctx context.Context, a *admin.Conn, t admin.Target, h *protocol.PauseMemberHeader,
) (*PauseResult, error) {
	if strings.TrimSpace(h.Member) == "" {
		return nil, admin.Invalid("the member is empty: give a client id, a host name or an IP address")
	}
	configs, err := Group(ctx, a, t, h.Group)
	if err != nil { // a broker that was left out would go on delivering to the member
		return nil, err
	}
	entries := configs.PausedMembers()
	if h.Resume && !slices.Contains(entries, h.Member) {
		return nil, notPaused(h, entries)
	}
	t.All = true
	if !h.Resume {
		if err := checkOneMember(ctx, a, t, h); err != nil {
			return nil, err
		}
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	masters = slices.DeleteFunc(masters, func(b admin.Broker) bool { return b.Addr != "" && configs[b.Name] == nil })
	// A broker group none of whose brokers runs must get the change too, when it starts again.
	all := t.IsWhole() && len(a.Absent(t)) > 0
	op := "change the paused members of group " + h.Group
	done, _, err := a.ChangeAll(ctx, op, masters, all,
		&remoting.Command{Code: protocol.PauseMember, Header: header.Of(h)})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		err = fmt.Errorf("%w: a Java broker cannot pause a member", err)
	}
	if err != nil && len(done) == 0 {
		return nil, err
	}

	r := &PauseResult{Brokers: done}
	others := slices.DeleteFunc(entries, func(entry string) bool { return entry == h.Member })
	members, membersErr := ReadMembers(ctx, a, t, h.Group)
	if membersErr != nil {
		a.Notice("the members of group %s are not known completely: %v", h.Group, membersErr)
	}
	if members != nil {
		r.count(members, h, others)
	}
	return r, err
}

// checkOneMember returns an error if the value of a pause looks like a list, a pattern, a network or an address with a
// port. A client id can have any characters, so the value is accepted if it names a connected member.
func checkOneMember(ctx context.Context, a *admin.Conn, t admin.Target, h *protocol.PauseMemberHeader) error {
	_, err := netip.ParsePrefix(h.Member)
	isNetwork := err == nil
	addr, err := netip.ParseAddrPort(h.Member)
	hasPort := err == nil
	if !isNetwork && !hasPort && !strings.ContainsAny(h.Member, ",*? ") {
		return nil
	}
	members, err := ReadMembers(ctx, a, t, h.Group)
	if members != nil {
		for id, c := range members.Clients {
			if protocol.NamesClient(h.Member, id, c.ClientAddr) {
				return nil
			}
		}
	}
	if err != nil {
		return err
	}
	if hasPort {
		return admin.Invalid("no member of group %s is named %.255q: give a client id, or the address %s without a port",
			h.Group, h.Member, addr.Addr())
	}
	return admin.Invalid("no member of group %s is named %.255q, and lists, wildcards and networks are not supported: "+
		"pause each client id, host name or IP address by itself", h.Group, h.Member)
}

// count sets the fields about the connected members. others are the entries that the request has not changed.
func (r *PauseResult) count(members *Members, h *protocol.PauseMemberHeader, others []string) {
	for _, id := range admin.SortedKeys(members.Clients) {
		addr := members.Clients[id].ClientAddr
		named := protocol.NamesClient(h.Member, id, addr)
		other := PausedBy(others, id, addr)
		if named {
			r.Clients = append(r.Clients, id)
		}
		if other == "" && (h.Resume || !named) {
			r.Active++
		}
		if named && h.Resume && other != "" && !slices.Contains(r.StillPausedBy, other) {
			r.StillPausedBy = append(r.StillPausedBy, other)
		}
	}
}

func notPaused(h *protocol.PauseMemberHeader, entries []string) error {
	if len(entries) == 0 {
		return admin.Invalid("group %s has no paused members", h.Group)
	}
	return admin.Invalid("group %s has no pause for %.255q: resume one of %q", h.Group, h.Member, entries)
}
