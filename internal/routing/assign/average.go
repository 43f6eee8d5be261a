// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package assign

import "slices"

// Average assigns adjacent queues to each member. If the queues cannot be divided
// evenly, the first members get one more (RocketMQ: AllocateMessageQueueAveragely).
//
//	8 queues, 3 members:  0 1 2 | 3 4 5 | 6 7
//	2 queues, 3 members:  0 | 1 |
type Average struct{}

// Name returns the name of the strategy.
func (Average) Name() string { return NameAverage }

// Assign returns the queues of self.
func (Average) Assign(self string, queues []Queue, members []string) []Queue {
	i := slices.Index(members, self)
	if i < 0 {
		return nil
	}
	each, rest := len(queues)/len(members), len(queues)%len(members)
	start := i*each + min(i, rest)
	end := start + each
	if i < rest {
		end++
	}
	return slices.Clone(queues[start:end])
}

// AverageByCircle assigns the queues round-robin (RocketMQ:
// AllocateMessageQueueAveragelyByCircle).
//
//	8 queues, 3 members:  0 3 6 | 1 4 7 | 2 5
type AverageByCircle struct{}

// Name returns the name of the strategy.
func (AverageByCircle) Name() string { return NameAverageByCircle }

// Assign returns the queues of self.
func (AverageByCircle) Assign(self string, queues []Queue, members []string) []Queue {
	i := slices.Index(members, self)
	if i < 0 {
		return nil
	}
	var share []Queue
	for ; i < len(queues); i += len(members) {
		share = append(share, queues[i])
	}
	return share
}

// Config assigns the same configured queues to every member (RocketMQ:
// AllocateMessageQueueByConfig).
type Config struct{ Queues []Queue }

// Name returns the name of the strategy.
func (Config) Name() string { return NameConfig }

// Assign returns the configured queues.
func (c Config) Assign(string, []Queue, []string) []Queue { return slices.Clone(c.Queues) }

var (
	_ Strategy = Average{}
	_ Strategy = AverageByCircle{}
	_ Strategy = Config{}
)
