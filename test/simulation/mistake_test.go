// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

// mistake switches off one safety rule, to show that the simulation notices it.
type mistake struct {
	name string
	// noticedBy is the seed at which TestMistakesAreFound begins to search. If that test has become slow, copy the seeds from its log.
	noticedBy uint64
	memory    bool // it matters only if brokers confirm what is in memory
	weak      bool // it matters only if the master does not wait for the whole in-sync set
	majority  bool // the master acknowledges by majority. Without a name, this is no mistake

	sameEpoch        bool // a restarted master continues in its epoch
	forgetEpoch      bool // the epoch is not on disk: a restarted broker believes an old notification
	shrinkFirst      bool // the master stops waiting for a member before the controller has answered
	growLate         bool // it does not wait for a new member until the controller has answered
	unclean          bool // the controller elects any broker
	oldChoice        bool // it does not check whether a broker that it has chosen is still in the in-sync set
	lateRequest      bool // it accepts changes of the in-sync set from old masters
	truncateByLength bool // a follower truncates its log to the length of the master's
	trustMemory      bool // a broker that has lost power takes part as before
	oldRegistration  bool // the controller does not check whether a new member has restarted since the request
	joinEarly        bool // a follower joins the in-sync set before it has everything
	leaseOnce        bool // the lease is checked when a message arrives, but not when it is acknowledged
	minimumOnce      bool // the size of the in-sync set is checked when a message arrives, but not when it is acknowledged

	unstoredQuorum bool // a majority acknowledges before the controller has stored the quorum
	noFence        bool // a broker reports its log for the election while it still copies
	longestLog     bool // the election compares the lengths of the logs, not their epochs
	electDrops     bool // the election removes the failed members, although the others lack records

	deleteUnlisted bool // a server deletes the store of a group that is missing in the state of its controller, however old that is
	releaseEarly   bool // the controller releases a member of the in-sync set before enough others are in it
}

var mistakes = []mistake{
	{name: "same-epoch", noticedBy: 23, sameEpoch: true},
	{name: "forget-epoch", noticedBy: 84765, forgetEpoch: true},
	{name: "shrink-first", noticedBy: 39, shrinkFirst: true},
	{name: "grow-late", noticedBy: 315, growLate: true},
	{name: "unclean", noticedBy: 20, unclean: true},
	{name: "old-choice", noticedBy: 204, oldChoice: true},
	{name: "late-request", noticedBy: 412, lateRequest: true},
	{name: "truncate-by-length", noticedBy: 198, truncateByLength: true},
	{name: "trust-memory", noticedBy: 4, memory: true, trustMemory: true},
	{name: "old-registration", noticedBy: 22035, memory: true, oldRegistration: true},
	{name: "join-early", noticedBy: 4631, joinEarly: true},
	{name: "no-lease-check", noticedBy: 56, weak: true, leaseOnce: true},
	{name: "minimum-once", noticedBy: 45, minimumOnce: true},
}
