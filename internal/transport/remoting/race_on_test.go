// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build race

package remoting

// raceDetector is true if the race detector is on, which needs more memory.
const raceDetector = true
