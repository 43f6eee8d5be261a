// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javajson

// EachMember calls use with the key and the undecoded value of each member of an object, so that a large object needs no map. The value of a null
// member is nil. The key is valid only during the call. An empty text and null have no members.
func EachMember(object []byte, use func(key, value []byte) error) error {
	budget := freeMemory
	r := &reader{b: object, budget: &budget, perByte: memoryPerByte}
	if none, err := r.null(true, false); err != nil || none || r.pos == len(object) {
		return err
	}
	if err := r.openObject(); err != nil {
		return err
	}
	var key []byte
	for {
		if ok, err := r.more('}'); err != nil || !ok {
			return err
		}
		name, err := r.key()
		if err != nil {
			return err
		}
		key = append(key[:0], name...)
		value, err := r.memberValue()
		if err == nil {
			err = use(key, value)
		}
		if err != nil {
			return within(key, err)
		}
	}
}

// memberValue consumes the colon and the value that follow a key. It returns nil for null.
func (r *reader) memberValue() ([]byte, error) {
	if err := r.colon(); err != nil {
		return nil, err
	}
	if none, err := r.null(false, false); err != nil || none {
		return nil, err
	}
	start := r.pos
	if err := r.skip(); err != nil {
		return nil, err
	}
	return r.b[start:r.pos], nil
}
