// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package userrequest

import "time"

// Outcome is the response to CHANGE_USER. It has the fields of auth.Outcome, with a user of the type U.
type Outcome[U any] struct {
	User      U    `json:"user"`
	SecretSet bool `json:"secretSet"`
	Shared    bool `json:"shared"`
}

// Listing is the part of auth.Listing that the SDK reads.
type Listing struct {
	Users []User `json:"users"`
}

// User is the part of auth.User that the SDK reads.
type User struct {
	Name     string  `json:"name"`
	Role     string  `json:"role"`
	Disabled bool    `json:"disabled"`
	Entries  []Entry `json:"entries"`
}

// Entry is an auth.Entry whose resource and actions are not parsed.
type Entry struct {
	Resource string   `json:"resource"`
	Actions  string   `json:"actions"` // separated by commas
	Sources  []string `json:"sources,omitempty"`
	Deny     bool     `json:"deny,omitempty"`
}

// Command is an auth.Command whose values are not parsed. The broker checks the values.
type Command struct {
	Op       string        `json:"op"`
	Name     string        `json:"name"`
	Role     *string       `json:"role,omitempty"`
	Disabled *bool         `json:"disabled,omitempty"`
	Secret   string        `json:"secret,omitempty"`
	Grace    time.Duration `json:"grace,omitempty"`
	Entries  []Entry       `json:"entries,omitempty"`
}
