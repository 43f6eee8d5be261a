// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "github.com/goddard-mq/goddard/internal/wire/header"

// EndTransactionHeader is the header of END_TRANSACTION (37). It has no response if the producer does not know the
// outcome yet (CommitOrRollback is 0).
type EndTransactionHeader struct {
	Topic                string `header:"topic,omitempty"`
	ProducerGroup        string `header:"producerGroup,required"`
	TranStateTableOffset int64  `header:"tranStateTableOffset,required"` // queue offset of the half message
	CommitLogOffset      int64  `header:"commitLogOffset,required"`      // its physical offset
	CommitOrRollback     int32  `header:"commitOrRollback,required"`     // message.TransactionCommit or TransactionRollback; 0: unknown
	FromTransactionCheck bool   `header:"fromTransactionCheck"`          // the response to a check
	MsgID                string `header:"msgId,required"`
	TransactionID        string `header:"transactionId"`
}

// EndTransactionRequest is EndTransactionHeader as the broker decodes it, without allocating memory.
type EndTransactionRequest struct {
	ProducerGroup        []byte
	TranStateTableOffset int64
	CommitLogOffset      int64
	CommitOrRollback     int32
	FromTransactionCheck bool
}

var endTransactionNames = []string{"producerGroup", "tranStateTableOffset", "commitLogOffset", "commitOrRollback", "fromTransactionCheck"}

// Decode reads the fields, which the slices alias. The error is a *header.FieldError.
func (h *EndTransactionRequest) Decode(f header.Fields) error {
	*h = EndTransactionRequest{}
	var r fieldReader
	seen := 0
	for i := range f {
		n := fieldIndex(endTransactionNames, f[i].Key)
		if n < 0 {
			continue
		}
		seen |= 1 << n
		v := f[i].Value
		switch r.field = endTransactionNames[n]; n {
		case 0:
			h.ProducerGroup = v
		case 1:
			h.TranStateTableOffset = r.int64(v)
		case 2:
			h.CommitLogOffset = r.int64(v)
		case 3:
			h.CommitOrRollback = r.int32(v)
		case 4:
			h.FromTransactionCheck = r.bool(v)
		}
	}
	r.require(0xF, seen, endTransactionNames)
	return r.failed()
}

// CheckTransactionHeader is the header of CHECK_TRANSACTION_STATE (39). The body is the half message, with the topic and queue it was
// sent to.
type CheckTransactionHeader struct {
	Topic                string `header:"topic"`
	TranStateTableOffset int64  `header:"tranStateTableOffset"`
	CommitLogOffset      int64  `header:"commitLogOffset"`
	MsgID                string `header:"msgId"` // UNIQ_KEY
	TransactionID        string `header:"transactionId"`
	OffsetMsgID          string `header:"offsetMsgId"`
	BrokerName           string `header:"bname"`
}

// ListTransactionsHeader is the header of LIST_TRANSACTIONS (900002, Goddard only), which returns transactions that are neither
// committed nor rolled back, the oldest first.
type ListTransactionsHeader struct {
	Topic string `header:"topic"` // "": all
	Group string `header:"group"` // producer group; "": all
	From  int64  `header:"from"`  // queue offset of the first half message
	Max   int32  `header:"max"`   // transactions to return; 0: 1000
	// GivenUp asks for the transactions that were given up, instead of the pending ones. From and the offsets in the
	// response then refer to TRANS_CHECK_MAX_TIME_TOPIC.
	GivenUp bool `header:"givenUp"`
}

// TransactionList is the response to LIST_TRANSACTIONS.
type TransactionList struct {
	Total        int                  `json:"total"` // number of matching transactions, of which Transactions may be a part
	Transactions []PendingTransaction `json:"transactions"`
	// GivenUp repeats the field of the request, which the tools of 1.5.0 check. If it is set, Total is an upper bound.
	GivenUp bool `json:"givenUp,omitempty"`
}

// PendingTransaction is a transaction that is neither committed nor rolled back.
type PendingTransaction struct {
	ID             string `json:"id"` // transaction id: UNIQ_KEY of the half message
	Topic          string `json:"topic"`
	Group          string `json:"group"`          // producer group
	QueueOffset    int64  `json:"queueOffset"`    // of the half message
	PhysicalOffset int64  `json:"physicalOffset"` // of the half message
	StoreTimestamp int64  `json:"storeTimestamp"` // ms; BornTimestamp if a Java broker stored the half message again
	Checks         int32  `json:"checks"`         // how often a producer was asked
	LastCheck      int64  `json:"lastCheck"`      // ms; 0: never
	LastAnswer     string `json:"lastAnswer"`     // "unknown", or "" if no producer has answered
}
