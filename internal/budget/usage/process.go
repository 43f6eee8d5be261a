// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package usage

import (
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/goddard-mq/goddard/internal/budget/cputime"
)

// Names of the figures about the whole process in the state of a broker. RocketMQ has none of them.
const (
	CPUTimeKey  = "goddardProcessCpuMicros" // processor time since the start
	CoresKey    = "goddardProcessCores"     // the number of cores that the process may use
	ResidentKey = "goddardProcessResidentBytes"
)

// ReportProcess calls add for each figure about this process that the operating system provides.
func ReportProcess(add func(key string, value int64)) {
	add(CoresKey, int64(runtime.GOMAXPROCS(0)))
	if used, ok := cputime.Process(); ok {
		add(CPUTimeKey, int64(used/time.Microsecond))
	}
	if bytes, ok := residentBytes(); ok {
		add(ResidentKey, bytes)
	}
}

// residentBytes returns the resident memory without the pages of mapped files, which the kernel can drop at any time.
// Only Linux provides this figure.
func residentBytes() (bytes int64, ok bool) {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, false
	}
	var virtual, resident, ofFiles int64
	_, err = fmt.Sscan(string(text), &virtual, &resident, &ofFiles)
	return (resident - ofFiles) * int64(os.Getpagesize()), err == nil
}
