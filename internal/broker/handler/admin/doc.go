// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package admin handles the requests with which tools inspect and change topics, consumer groups, offsets and settings.
// It corresponds to RocketMQ's class AdminBrokerProcessor. See package handler for the rules.
package admin
