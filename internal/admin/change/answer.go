// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"encoding/base64"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
)

// Answer is what a user has said to a change. The zero value is no answer.
type Answer struct {
	all    bool  // accepts every plan
	forces bool  // gives the brokers protocol.ConsentAll
	seen   marks // of the plan that the user has accepted, or nil
}

var (
	// Yes accepts every plan, and overrules brokers that refuse a loss.
	Yes = Answer{all: true, forces: true}
	// Unasked stands for tools that never ask, such as mqadmin. It accepts every plan, but brokers still refuse a loss.
	Unasked = Answer{all: true}
)

// ParseAnswer reads the word "yes", a token from Plan.Token, or the empty text, which is no answer.
func ParseAnswer(text string) (Answer, error) {
	switch text {
	case "":
		return Answer{}, nil
	case "yes":
		return Yes, nil
	}
	invalid := admin.Invalid("want the token of a plan, or the word yes")
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(data) == 0 {
		return Answer{}, invalid
	}
	seen := marks{}
	for len(data) > 0 {
		if len(data) <= keySize {
			return Answer{}, invalid
		}
		value, size := binary.Varint(data[keySize:])
		if size <= 0 {
			return Answer{}, invalid
		}
		seen[binary.BigEndian.Uint64(data)] = value
		data = data[keySize+size:]
	}
	return Answer{seen: seen}, nil
}

const clockMark = "clock"

// Clock returns what the answered plan has passed to Plan.MarkClock. Counted from there, a time means the same again.
func (a Answer) Clock() (now time.Time, found bool) {
	ns, found := a.seen[keyOf(clockMark)]
	return time.Unix(0, ns), found
}

// marks holds the numbers of a plan, by the hash of their names. The hash keeps a token short enough for a URL.
type marks map[uint64]int64

const keySize = 8

func keyOf(name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // A hash returns no error.
	return h.Sum64()
}

// token returns the text that ParseAnswer reads.
func (m marks) token() string {
	var data []byte
	for _, key := range slices.Sorted(maps.Keys(m)) {
		data = binary.BigEndian.AppendUint64(data, key)
		data = binary.AppendVarint(data, m[key])
	}
	return base64.RawURLEncoding.EncodeToString(data)
}
