// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package servercmd implements the commands that start servers: server, nameserver, broker, controller, proxy and
// console. It also implements "doctor" and "config", which check and change the settings of servers, and "health",
// which checks a running server.
//
// The files run_*.go declare the commands that start servers, and run.go runs all of them. The files server_*.go merge
// defaults, configuration files, environment variables and flags into one configuration, with which package node starts
// the server.
//
// The corresponding classes of RocketMQ are NamesrvStartup, BrokerStartup, ControllerStartup and ProxyStartup.
package servercmd
