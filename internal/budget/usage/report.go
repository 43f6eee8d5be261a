// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package usage

import (
	"encoding/json"

	"github.com/goddard-mq/goddard/internal/budget"
)

// Key is the name of an encoded Report in the state of a broker.
const Key = "memoryUse"

// maxHolders is the number of connections in a Report.
const maxHolders = 20

// Report is the state of a memory budget.
type Report struct {
	Limit    int64    `json:"limit" doc:"memory of the server, bytes"`
	Capacity int64    `json:"capacity" doc:"bytes for requests and responses in progress"`
	Used     int64    `json:"used" doc:"bytes of them in use"`
	Waiting  int64    `json:"waiting" doc:"requests that wait for memory"`
	Closed   int64    `json:"closed" doc:"stalled connections that were closed since the start"`
	Holders  []Holder `json:"holders" doc:"the 20 connections that hold most, the largest first"`
}

// Holder is a connection that holds memory.
type Holder struct {
	Kind  string `json:"kind" doc:"such as classic, grpc or http"`
	Addr  string `json:"address"`
	User  string `json:"user,omitempty"`
	Bytes int64  `json:"bytes"`
}

// Encode returns the Report of a budget as JSON.
func Encode(b *budget.Budget) string {
	s := b.Snapshot()
	r := Report{Limit: s.Limit, Capacity: s.Capacity, Used: s.Used, Waiting: int64(s.Waiting), Closed: int64(s.Evicted), Holders: []Holder{}}
	for _, h := range s.Holders[:min(len(s.Holders), maxHolders)] {
		r.Holders = append(r.Holders, Holder{h.Kind, h.Addr, h.User, h.Bytes})
	}
	text, _ := json.Marshal(r) // numbers and strings cannot fail
	return string(text)
}

// Decode returns the report in a result of Encode, or nil: RocketMQ has none.
func Decode(text string) (r *Report) {
	if json.Unmarshal([]byte(text), &r) != nil {
		return nil
	}
	return r
}
