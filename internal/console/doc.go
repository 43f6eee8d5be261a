// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package console implements the web console, which consists of HTML pages and of the JSON API under /api/v1.
//
// An operation is an endpoint of the API, such as GET /api/v1/topics. It is implemented as a function that takes a
// struct of parameters and returns a struct with the result.
//
// The table in operations.go lists all operations. From this table, the console derives the HTTP routes, the decoding
// of parameters, the check of the user's role, the audit log, the OpenAPI document, and the HTML pages.
//
// Each HTML page shows the result of a GET request of the JSON API, formatted with a template from the directory web/.
// For example, the page /topics shows the result of GET /api/v1/topics. HTML forms send the same requests as other
// clients of the API do.
//
// A background task, the watcher, asks the brokers for rates, lag and disk usage every few seconds. Its latest result
// is called the snapshot. Pages with lists, such as the list of topics, take their data from the snapshot, so searching
// and sorting send no requests to the brokers. The code in history.go saves the measurements of the last two weeks,
// which the console shows as charts.
//
// Package httpconsumer serves the programs that consume messages over HTTP. Package shared makes sessions and jobs
// known to the consoles of all servers.
//
// The console runs inside a server process. But it reaches the cluster only over the network, so it also works with
// RocketMQ's brokers. Its counterpart in RocketMQ is rocketmq-dashboard.
package console
