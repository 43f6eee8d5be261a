// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"os"
	"sync"
)

// SystemBytes returns the memory of the machine, or the limit of this process's container or service if that is lower.
// On other systems than Linux, it returns DefaultLimit.
var SystemBytes = sync.OnceValue(func() int64 { return min(machineBytes(), cgroupMemory(os.DirFS("/"))) })
