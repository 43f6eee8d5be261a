// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"net"
	"slices"
	"strings"
)

// Requests of the cut-over to a mirror (Goddard only). All bodies are JSON.
const (
	GetRedirect       int32 = 901700 // of a name server; the response is a Redirect
	SetRedirect       int32 = 901701 // the request is a Redirect
	GetCutover        int32 = 901702 // of a broker; the response is a CutoverState
	SetFence          int32 = 901703 // the request is a Site, the response follows when the fence is durable
	GetPromotedQueues int32 = 901704 // the response has the PromotedQueues of the topics behind the field "after"
)

// OwnBrokersField in a query makes a name server with a Redirect answer with the brokers that are registered there.
const OwnBrokersField = "goddardOwnBrokers"

// ClockField in the response to GetCutover is the time of the broker, Unix milliseconds, by the clock of Promotion.Time.
const ClockField = "now"

// Site names a cluster by its name servers. The zero value is no site.
type Site struct {
	NameServers []string `json:"nameServers,omitempty"`
	// Token is the fencing token of the command that sets or ends a fence or a redirect, see MirrorUndo.Token. A command without one is never late.
	Token int64 `json:"token,omitempty"`
}

// IsZero reports whether s names no site.
func (s Site) IsZero() bool { return len(s.NameServers) == 0 }

func (s Site) String() string { return strings.Join(s.NameServers, ";") }

// Conflicts reports whether s and other name two different sites.
func (s Site) Conflicts(other Site) bool {
	return !s.IsZero() && !other.IsZero() && !slices.ContainsFunc(s.NameServers, func(addr string) bool { return slices.Contains(other.NameServers, addr) })
}

// CheckOrder returns an error if a change of the fence or redirect s comes from an earlier command than s.
func (s Site) CheckOrder(change Site) error {
	if !s.IsZero() && change.Token != 0 && change.Token < s.Token {
		return Errorf(IllegalOperation, "a later 'goddard mirror promote' to %s has taken over. If that mirror was lost, run 'goddard mirror unfence'", s)
	}
	return nil
}

// Check returns an error unless the site has at most 100 addresses of the form HOST:PORT.
func (s Site) Check() error {
	const maxAddrs, maxAddrBytes = 100, 300
	if len(s.NameServers) > maxAddrs {
		return Errorf(InvalidParameter, "%d name servers are too many, at most %d are accepted", len(s.NameServers), maxAddrs)
	}
	for _, addr := range s.NameServers {
		if _, _, err := net.SplitHostPort(addr); err != nil || len(addr) > maxAddrBytes {
			return Errorf(InvalidParameter, "the name server %.100q is not of the form HOST:PORT", addr)
		}
	}
	return nil
}

// Redirect makes a name server answer with the routes of another site. The zero value ends that.
type Redirect struct {
	To Site `json:"to"`
	// Settled is set when all clients have had the time to request routes again.
	Settled bool `json:"settled,omitempty"`
	// Complete is set when that site leads. The lists of brokers and topics then come from there, too.
	Complete bool `json:"complete,omitempty"`
	// Fences has the Java masters that the cut-over fences, by group. They cannot be told from slaves afterwards.
	Fences map[string]JavaFence `json:"fences,omitempty"`
}

// JavaFence is a Java master with the settings that it had before its fence.
type JavaFence struct {
	Addr   string            `json:"addr"`
	Before map[string]string `json:"before"`
}

// PromotedQueues has the ends of queues at the last promotion.
type PromotedQueues struct {
	Ends map[string][]int64 `json:"ends"`           // by topic and queue id
	Next string             `json:"next,omitempty"` // the last topic, if more follow
}

// CutoverState is what a broker group knows about cut-overs.
type CutoverState struct {
	FencedFor  Site        `json:"fencedFor"`            // stores the messages instead of this group
	Promotions []Promotion `json:"promotions,omitempty"` // the oldest first
}

// Promotion is a point of a log at which a mirror began to lead.
type Promotion struct {
	ID          string `json:"id"`
	Forced      bool   `json:"forced,omitempty"` // the source may have had more messages
	At          int64  `json:"at"`               // physical offset up to which the log was copied
	Time        int64  `json:"time"`             // ms
	CopiedUntil int64  `json:"copiedUntil"`      // MirrorGroup.CompleteUntil
}
