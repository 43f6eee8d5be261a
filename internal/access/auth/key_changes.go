// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"encoding/json"
	"reflect"
)

// ChangesKeys reports whether a new value of an entry of the kind Users changes a secret key, or what a key may do. A value is empty if the
// entry does not exist.
func ChangesKeys(before, after json.RawMessage) bool {
	var users [2]User
	for i, value := range []json.RawMessage{before, after} {
		if len(value) > 0 && json.Unmarshal(value, &users[i]) != nil {
			users[i] = User{} // the directory takes it for a disabled user without keys
		}
	}
	return len(users[0].Keys)+len(users[1].Keys) > 0 && !reflect.DeepEqual(users[0], users[1])
}

// Administrators returns the names of the enabled users with the role admin. Those without a key can log in to the console.
func (d *Directory) Administrators() (names []string) {
	for _, u := range d.Visible() {
		if u.Role == Admin && !u.Disabled {
			names = append(names, u.Name)
		}
	}
	return names
}
