// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

// The JSON of RocketMQ's requests about users and ACLs (3001 to 3010). Fields are in the order in which RocketMQ writes them.

import (
	"encoding/json"
	"errors"
	"strings"
)

// JavaUser is RocketMQ's UserInfo. In a change, an empty field changes nothing.
type JavaUser struct {
	Password string `json:"password,omitempty"`   // the secret key
	Status   string `json:"userStatus,omitempty"` // enable or disable
	Type     string `json:"userType,omitempty"`   // Super or Normal
	Name     string `json:"username,omitempty"`
}

// JavaACL is RocketMQ's AclInfo.
type JavaACL struct {
	Policies []JavaPolicy `json:"policies"`
	Subject  string       `json:"subject"` // User:NAME
}

// JavaPolicy is RocketMQ's PolicyInfo.
type JavaPolicy struct {
	Entries []JavaEntry `json:"entries"`
	Type    string      `json:"policyType,omitempty"` // Custom or Default
}

// JavaEntry is RocketMQ's PolicyEntryInfo.
type JavaEntry struct {
	Actions  []string     `json:"actions"`
	Decision string       `json:"decision"` // Allow or Deny
	Resource JavaResource `json:"resource"`
	Sources  []string     `json:"sourceIps,omitzero"` // RocketMQ's dashboard needs a list, also an empty one
}

// JavaResource is the text of a Resource. RocketMQ also reads a list of one text.
type JavaResource string

// UnmarshalJSON reads both forms.
func (r *JavaResource) UnmarshalJSON(data []byte) error {
	var list []string
	if json.Unmarshal(data, &list) == nil && len(list) == 1 {
		*r = JavaResource(list[0])
		return nil
	}
	return json.Unmarshal(data, (*string)(r))
}

const subjectPrefix = "User:"

// UserOfSubject returns the name in "User:NAME".
func UserOfSubject(subject string) (name string, ok bool) {
	if len(subject) <= len(subjectPrefix) || !strings.EqualFold(subject[:len(subjectPrefix)], subjectPrefix) {
		return "", false
	}
	return subject[len(subjectPrefix):], true
}

// Java returns a user with its newest secret key.
func (u *User) Java() JavaUser {
	j := JavaUser{Name: u.Name, Password: u.Secret(), Type: "Normal", Status: "enable"}
	if u.Role == Admin {
		j.Type = "Super"
	}
	if u.Disabled {
		j.Status = "disable"
	}
	return j
}

// JavaACL returns the entries of a user, without those of its role.
func (u *User) JavaACL() JavaACL {
	acl := JavaACL{Subject: subjectPrefix + u.Name}
	for _, kind := range []string{"Custom", "Default"} {
		p := JavaPolicy{Type: kind}
		for _, e := range u.Entries {
			if e.Default == (kind == "Default") {
				p.Entries = append(p.Entries, JavaEntry{e.Actions.Names(), e.Decision(), JavaResource(e.Resource.String()), append([]string{}, e.Sources...)})
			}
		}
		if len(p.Entries) > 0 {
			acl.Policies = append(acl.Policies, p)
		}
	}
	return acl
}

// Apply sets the type and the status of a user.
func (j *JavaUser) Apply(u *User) error {
	switch strings.ToLower(j.Type) {
	case "super":
		u.Role = Admin
	case "normal":
		if u.Role == Admin {
			u.Role = NoRole
		}
	case "":
	default:
		return Invalid("The userType is unknown: want Super or Normal.")
	}
	switch status := strings.ToLower(j.Status); status {
	case "enable", "disable":
		u.Disabled = status == "disable"
	case "":
	default:
		return Invalid("The userStatus is unknown: want enable or disable.")
	}
	return nil
}

// Entries converts the policies. Errors have RocketMQ's texts.
func (acl *JavaACL) Entries() ([]Entry, error) {
	var entries []Entry
	for _, p := range acl.Policies {
		isDefault := strings.EqualFold(p.Type, "Default")
		if !isDefault && p.Type != "" && !strings.EqualFold(p.Type, "Custom") {
			return nil, Invalid("The policyType is unknown: want Custom or Default.")
		}
		for _, j := range p.Entries {
			e, err := j.entry()
			if err != nil {
				return nil, invalidError{err}
			}
			e.Default = isDefault
			entries = append(entries, e)
		}
	}
	return entries, nil
}

func (j *JavaEntry) entry() (e Entry, err error) {
	if e.Resource, err = ParseResource(string(j.Resource)); err != nil {
		return e, Invalid("The resource is null.")
	}
	if e.Actions, err = ParseActions(j.Actions...); err != nil || e.Actions == 0 {
		return e, Invalid("The actions is empty.")
	}
	if e.Deny = strings.EqualFold(j.Decision, "Deny"); !e.Deny && !strings.EqualFold(j.Decision, "Allow") {
		return e, Invalid("The decision is null or illegal.")
	}
	if len(j.Sources) > 0 {
		e.Sources = j.Sources
	}
	return e, e.Check()
}

// FromJava returns the users of a Java broker. The error joins one for each user that is left out, because it cannot be converted whole.
func FromJava(javaUsers []JavaUser, acls []JavaACL) (users []User, err error) {
	var faults []error
	for _, j := range javaUsers {
		u := User{Name: j.Name, Keys: []Key{{Secret: j.Password}}}
		fault := j.Apply(&u)
		for i := range acls {
			if name, _ := UserOfSubject(acls[i].Subject); name == u.Name && fault == nil {
				u.Entries, fault = acls[i].Entries()
			}
		}
		if fault == nil {
			fault = u.check()
		}
		if fault != nil {
			faults = append(faults, Invalid("user %.128q: %v", j.Name, fault))
			continue
		}
		users = append(users, u)
	}
	return users, errors.Join(faults...)
}

// DescribeACL returns the Change.What of a request of RocketMQ with entries.
func DescribeACL(entries []Entry) string { return describeWith("set entries", entries) }
