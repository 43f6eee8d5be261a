// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package grouprate limits the messages per second that a consumer group gets from the whole cluster. See docs/operate/quotas.md.
//
//	rate    the limit of a consumer group, from its quota
//	demand  how many messages the consumer group could have got from one broker in the last round
//	share   the part of the rate that one broker group may deliver
//
// In each round, a broker asks the masters of the other broker groups for their demand. All compute the shares by the same rule, so nobody
// coordinates them, and nothing is stored. The share of a master that does not answer stays reserved, because that master may still use it.
//
// RocketMQ has no counterpart.
package grouprate
