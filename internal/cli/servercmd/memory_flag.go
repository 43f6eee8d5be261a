// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// memoryFlag is the value of --memory in bytes; 0: not set.
type memoryFlag int64

func (f *memoryFlag) Type() string { return "size" }

func (f *memoryFlag) String() string { return strconv.FormatInt(int64(*f), 10) }

func (f *memoryFlag) Set(text string) error {
	n, err := humanize.ParseBytes(text)
	if err != nil || strings.Contains(text, ",") || n < node.MinMemory || n > 1<<50 { // 1,5GiB would be read as 15GiB
		return errors.New("want a size of at least 64MiB, such as 512MiB or 1.5GiB")
	}
	*f = memoryFlag(n)
	return nil
}

// memoryWarning returns why a server should not run with a memory limit, or "". system is the memory of the container or machine.
func memoryWarning(limit, system int64) string {
	const advised = 128 << 20
	switch {
	case limit < advised:
		return fmt.Sprintf("this server has less than %s of memory, which each of its broker groups needs: raise --memory, GOMEMLIMIT or the limit of the container", textvalue.FormatBytes(advised))
	case limit > system && runtime.GOOS == "linux":
		return fmt.Sprintf("--memory exceeds the %s of this container or machine, so overload can get the server killed: lower or remove the flag", textvalue.FormatBytes(system))
	}
	return ""
}
