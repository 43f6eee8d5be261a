// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import "strconv"

// CheckLimit is the setting with the number of checks after which a broker gives up a transaction. During a move, producers are connected to
// the Goddard broker, and a Java master counts checks that reach nobody. So the move raises its limit by checksDuringMove. The sum still shows
// the old limit, so an undo needs no saved value.
const CheckLimit = "transactionCheckMax"

const checksDuringMove = 1_000_000_000

// ChecksDuringMove returns the value of CheckLimit for the time of a move. It may be given its own result.
func ChecksDuringMove(value string) string {
	if n, err := strconv.Atoi(value); err == nil && n > 0 && n < checksDuringMove {
		return strconv.Itoa(n + checksDuringMove)
	}
	return value
}

// ChecksBeforeMove reverts ChecksDuringMove, and leaves other values as they are.
func ChecksBeforeMove(value string) string {
	if n, err := strconv.Atoi(value); err == nil && n > checksDuringMove && n < 2*checksDuringMove {
		return strconv.Itoa(n - checksDuringMove)
	}
	return value
}
