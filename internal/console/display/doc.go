// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package display formats values for people. It translates texts, prints numbers and times, draws icons, and
// writes the elements in which the browser draws charts.
package display
