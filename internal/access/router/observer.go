// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import "github.com/goddard-mq/goddard/internal/transport/remoting"

// Observer counts and times requests.
type Observer interface {
	// Route returns the observer of a route. New calls it for each route. lane is "" for inline handlers.
	Route(code int32, name, lane string) remoting.Observer
}
