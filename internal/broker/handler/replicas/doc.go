// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package replicas handles the requests of those who copy a broker: the other brokers of its broker group, and backups.
// See package handler for the rules.
package replicas
