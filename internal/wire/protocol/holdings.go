// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Holdings is a part of BROKER_HEARTBEAT (904) to controllers: what a broker has besides the newest messages. The
// controllers compare the holdings of the replicas of a group. Offsets are physical. Goddard.
type Holdings struct {
	// Reported is false for a broker of a release that reports no holdings.
	Reported bool  `header:"holdings,omitempty"`
	LogBegin int64 `header:"logBegin,omitempty"`
	// NeededFrom is the offset below which all messages of the log are expired or tiered.
	NeededFrom int64 `header:"neededFrom,omitempty"`
	// Surveyed is false while the broker has not examined its log yet. NeededFrom is LogBegin until then.
	Surveyed bool `header:"surveyed,omitempty"`
	// BeginIntended is true if the broker's own retention time or limits explain why its log begins at LogBegin.
	BeginIntended bool `header:"beginIntended,omitempty"`
	// TierReads is how many of two tiered objects, the oldest and the newest, the broker could read at its last attempt.
	TierReads int32 `header:"tierReads,omitempty"`
	// LacksTables is true if the broker has a Lack of the kind LackTables.
	LacksTables bool `header:"lacksTables,omitempty"`
}

// Succession says whether a master could be replaced without a loss. It is a part of HealthAdvice and of GroupState.
type Succession struct {
	// Lack describes what the in-sync followers lack. It is "" if one of them is complete, or if there is none.
	Lack string `header:"successorsLack,omitempty" json:"lack"`
	// Expected is true if a follower will probably become complete by itself.
	Expected bool `header:"successorExpected,omitempty" json:"expected"`
}

// OnlyForDelivery reports whether the messages of a topic are needed only until the broker has delivered them.
// Retention waits for that.
func OnlyForDelivery(topic string) bool {
	switch topic {
	case TopicSchedule, TopicWheelTimer, TopicTransHalf, TopicTransOpHalf:
		return true
	}
	return false
}
