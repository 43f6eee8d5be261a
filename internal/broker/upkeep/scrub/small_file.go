// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package scrub

import "context"

// SmallFile returns a Part for one small file. repair verifies the file, writes it again if it is damaged, and reports
// whether it has done so.
func SmallFile(name string, repair func() (repaired bool, err error)) Part {
	return Part{Name: name, Check: func(_ context.Context, p *Progress) error {
		repaired, err := repair()
		if repaired && err == nil {
			p.Repaired()
		}
		return err
	}}
}
