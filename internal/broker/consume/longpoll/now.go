// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

import "time"

var started = time.Now()

// Now returns the time for deadlines in ns. It begins as the Unix time, and then follows the monotonic clock, so setting the machine's clock
// neither ends nor prolongs a wait.
func Now() int64 { return started.UnixNano() + int64(time.Since(started)) }
