// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package remoting

const hasSendfile = false

// writeFirstPart writes nothing on this system, so that a FileBody is copied.
func writeFirstPart(uintptr, []byte) int { return 0 }
