// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/parallel"
)

// PartialError lists which servers executed a request and which failed. Unwrap returns the errors of the latter.
type PartialError struct {
	Op     string
	Done   []string
	Failed []string
	Errs   []error // by place in Failed
}

// Error names every server that failed, and those that succeeded.
func (e *PartialError) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s: ", e.Op)
	if len(e.Done) > 0 {
		fmt.Fprintf(&text, "done at %s, but not at all servers: ", strings.Join(e.Done, ", "))
	}
	for i, server := range e.Failed {
		text.WriteString(server)
		switch {
		case i+1 == len(e.Failed):
			fmt.Fprintf(&text, ": %v", e.Errs[i])
		case e.Errs[i].Error() == e.Errs[i+1].Error():
			text.WriteString(", ")
		default:
			fmt.Fprintf(&text, ": %v; ", e.Errs[i])
		}
	}
	return text.String()
}

// Unwrap returns the errors of the servers that failed.
func (e *PartialError) Unwrap() []error { return e.Errs }

// maxParallel limits the number of concurrent requests.
const maxParallel = 16

// Each calls f for all servers, several at a time. A failure does not stop the others. Results have the order of
// servers. If any call failed, the error is a *PartialError. A Broker that is unreachable fails without a call.
func Each[S fmt.Stringer, R any](op string, servers []S, f func(S) (R, error)) ([]R, error) {
	results := make([]R, len(servers))
	errs := make([]error, len(servers))
	parallel.Each(maxParallel, servers, func(i int, s S) {
		if b, ok := any(s).(Broker); ok && b.Down {
			errs[i] = b.Unreachable()
			return
		}
		results[i], errs[i] = f(s)
	})
	failure := &PartialError{Op: op}
	for i, s := range servers {
		if errs[i] == nil {
			failure.Done = append(failure.Done, s.String())
			continue
		}
		failure.Failed = append(failure.Failed, s.String())
		failure.Errs = append(failure.Errs, errs[i])
	}
	if len(failure.Failed) > 0 {
		return results, failure
	}
	return results, nil
}

// Change is each for calls without a result. It returns the servers that succeeded.
func Change[S fmt.Stringer](op string, servers []S, f func(S) error) (done []S, err error) {
	results, err := Each(op, servers, func(s S) (bool, error) {
		err := f(s)
		return err == nil, err
	})
	for i, ok := range results {
		if ok {
			done = append(done, servers[i])
		}
	}
	return done, err
}

// SortedKeys returns the keys of a map in order.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
