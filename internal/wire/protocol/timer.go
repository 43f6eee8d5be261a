// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// RecallMessageHeader is the header of RECALL_MESSAGE (370), which cancels a timed message.
type RecallMessageHeader struct {
	ProducerGroup string `header:"producerGroup"`
	Topic         string `header:"topic,required"`
	RecallHandle  string `header:"recallHandle,required"` // from the response to the send
}

// RecallMessageResponse is the header of the response to RECALL_MESSAGE.
type RecallMessageResponse struct {
	MsgID  string `header:"msgId"` // UNIQ_KEY of the cancelled message
	Region string `header:"MSG_REGION"`
}

// ListTimersHeader is the header of LIST_TIMERS (900003, Goddard only), which returns timed messages that are not delivered yet, the
// next one to deliver first.
type ListTimersHeader struct {
	Topic      string `header:"topic"`      // "": all
	From       int64  `header:"from"`       // due time, ms; 0: now
	FromOffset int64  `header:"fromOffset"` // leaves out messages that are due at From and have a smaller physical offset
	Max        int32  `header:"max"`        // messages to return; 0: 1000

	// UniqueID and Slot (TIMER_OUT_MS) say that only this message of Topic is wanted. The response may still list the others.
	UniqueID string `header:"uniqueId,omitempty"`
	Slot     int64  `header:"slot,omitempty"`

	// CountDelayed asks for TimerList.Delayed.
	CountDelayed bool `header:"countDelayed,omitempty"`
}

// TimerList is the response to LIST_TIMERS.
type TimerList struct {
	Total  int64            `json:"total"`  // number of pending messages on the broker, of all topics
	Topics map[string]int64 `json:"topics"` // the same by topic
	Timers []PendingTimer   `json:"timers"`
	More   bool             `json:"more"` // there are more after Timers
	// Delayed is nil unless the request has asked for it, and the broker can count.
	Delayed *DelayedCount `json:"delayed,omitempty"`
}

// DelayedCount counts the messages that wait at a delay level.
type DelayedCount struct {
	// OfTopic counts those for the topic of the request.
	OfTopic int64 `json:"ofTopic"`
	// Unknown counts those whose topic the broker could not look up in time.
	Unknown int64 `json:"unknown,omitempty"`
}

// PendingTimer is a timed message that is not delivered yet.
type PendingTimer struct {
	Topic          string `json:"topic"`
	UniqueID       string `json:"uniqueId"` // UNIQ_KEY
	Keys           string `json:"keys,omitempty"`
	DeliverAt      int64  `json:"deliverAt"`      // ms
	StoreTimestamp int64  `json:"storeTimestamp"` // ms
	PhysicalOffset int64  `json:"physicalOffset"`
	RecallHandle   string `json:"recallHandle"`
}

// CANCEL_TIMER (900004, Goddard only) has the headers of RECALL_MESSAGE. It also works without recallMessageEnable.
// DELIVER_TIMER (900404, Goddard only) has the same headers, and delivers the message at once.
