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
// The console runs inside a server process. But it reaches the cluster only over the network, so it also works with
// RocketMQ's brokers. Its counterpart in RocketMQ is rocketmq-dashboard.
//
// These are the main design decisions of the console:
//   - The console draws its charts as SVG with its own code, in chart.go. Reason: chart libraries write colours and
//     styles into the picture. Such colours would not change with the theme, and the console's content security policy
//     forbids inline styles.
//   - The code in history.go stores statistics in a file of fixed-size ring buffers. Reason: new values overwrite the
//     oldest ones, so two weeks of history need neither a database nor a cleanup task.
//   - In a visible page, the script web/app.js polls for new content every 10 seconds. Only the live view of a topic
//     uses server-sent events. Reason: each stream of events keeps a connection open, and browsers allow only six
//     connections per server. If every page had a stream, a few open tabs would use them all.
//   - The code in server.go recognizes cross-site requests by the headers Sec-Fetch-Site and Origin. Reason: forms then
//     need no CSRF tokens, and the server needs no sessions for such tokens.
//   - Package httpconsumer uses POP for programs that consume over HTTP. Reason: with POP, the brokers track which
//     messages are delivered and acknowledged, so any server can serve any request.
package console
