// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import "context"

// OtherLogs returns what each other broker of the group has in its log between two physical offsets. silent is the
// number of brokers that did not answer. It is 1 if the controllers do not say which brokers the group has. Without
// controllers, brokers do not serve their logs to each other, and the result is empty.
func (r *Role) OtherLogs(ctx context.Context, from, to int64) (logs [][]byte, silent int) {
	f, ok := r.mode.(*failover)
	if !ok {
		return nil, 0
	}
	others, err := f.others(ctx)
	if err != nil {
		return nil, 1
	}
	for _, other := range others {
		log, err := f.logAcrossEpochs(ctx, other.BrokerAddr, from, to)
		if err != nil {
			silent++
			continue
		}
		logs = append(logs, log)
	}
	return logs, silent
}

// logAcrossEpochs is like logBetween, but continues after the end of an epoch.
func (f *failover) logAcrossEpochs(ctx context.Context, addr string, from, to int64) (log []byte, err error) {
	for at := from; at < to; at = from + int64(len(log)) {
		part, err := f.logBetween(ctx, addr, at, to)
		if err != nil || len(part) == 0 {
			return log, err
		}
		log = append(log, part...)
	}
	return log, nil
}
