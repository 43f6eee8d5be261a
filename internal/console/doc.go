// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package console implements the web console, which consists of HTML pages and of the JSON API under /api/v1.
//
// An operation is an endpoint of the API, such as GET /api/v1/topics. The table in ops/operations.go lists all
// operations. Each HTML page shows the result of one of them: the page /topics shows that of GET /api/v1/topics. HTML
// forms send the same requests as other clients of the API do.
//
// This package only creates the parts, and starts and stops them. A folder imports only those below it:
//
//	console       assembly, start and stop
//	  |
//	server        the HTTP server: routes, logins, sessions and the audit of changes
//	  |
//	view          shows results as HTML pages
//	  |
//	ops           the table of operations and the OpenAPI document; the operations are in
//	  |           topicops, groupops, messageops, deadletterops, clusterops and accessops
//	api           what an operation is and what it gets: parameters, rights, namespaces, memory
//	  |
//	watch         asks the brokers for rates and lag, and stores their history
//	  |
//	resend        the jobs that resend dead letters, and replays
//	account       users, their roles and their passwords
//	  |
//	apierror      errors and their HTTP status
//	  |
//	display       translations, numbers, times and charts
//	naming        kinds and names of topics, groups and brokers
//	  |
//	web           templates, scripts, the style sheet and the Chinese texts
//
// Three packages import none of these. Package httpconsumer serves the programs that consume messages over HTTP. Package
// shared makes sessions and jobs known to the consoles of all servers. Package sso implements single sign-on.
//
// The tests that start a console are in test/servers/console.
//
// The console runs inside a server process. But it reaches the cluster only over the network, so it also works with
// RocketMQ's brokers. Its counterpart in RocketMQ is rocketmq-dashboard.
package console
