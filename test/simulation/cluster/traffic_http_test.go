// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import "github.com/goddard-mq/goddard/internal/node"

const httpPort = ":8080"

// With the feature http, each server opens its HTTP port.
var _ = register(feature{name: "http", configure: func(s *server, c *node.Config) { c.HTTP = s.Host + httpPort }})
