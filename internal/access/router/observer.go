// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import "github.com/goddard-mq/goddard/internal/transport/remoting"

// Observer counts and times requests.
type Observer interface {
	// Route returns the observer of a route. New calls it for each route. pool is "" for inline handlers.
	Route(code int32, name, pool string) remoting.Observer
}

// WrappingObserver is an observer that passes each response on to the observer that measures the request. Gate.Decorate
// installs one, for example for the audit log, and MeasureWith leaves it in place.
type WrappingObserver interface {
	remoting.Observer
	// Wrap replaces the observer to which responses are passed on.
	Wrap(remoting.Observer)
}

// MeasureWith replaces the observer that measures a request. Handlers must not assign x.Observer: that would drop the entry of the audit log.
func MeasureWith(x *remoting.Exchange, o remoting.Observer) {
	if outer, ok := x.Observer.(WrappingObserver); ok {
		outer.Wrap(o)
	} else {
		x.Observer = o
	}
}
