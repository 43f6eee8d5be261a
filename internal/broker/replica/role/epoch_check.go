// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// CheckEpochs verifies the file with the epochs of the log and its backup, and writes them again if one is damaged. It
// does nothing without controllers.
func (r *Role) CheckEpochs() (repaired bool, err error) {
	f, ok := r.mode.(*failover)
	if !ok {
		return false, nil
	}
	repaired, err = f.epochs.Repair()
	if repaired {
		f.log.Warn("the file with the epochs of the log, or its backup, was damaged and is written again",
			"dir", f.d.Files.Root, "file", epochFileName)
	}
	return repaired, err
}
