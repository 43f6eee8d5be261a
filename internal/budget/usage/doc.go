// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package usage reports which connections and users hold the memory of a server. The report is available as metrics,
// and as an entry in the runtime information of a broker, which the console shows.
package usage
