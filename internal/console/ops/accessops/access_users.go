// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessops

// The users of access control and their secret keys. The console asks the brokers, as 'goddard user' does, so that a change also reaches masters
// that do not share their users.

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type accessUser struct {
	Name     string      `json:"name" doc:"name of the user, which clients also send as their access key"`
	Role     string      `json:"role" enum:"none|viewer|operator|admin" doc:"role of the user"`
	Disabled bool        `json:"disabled" doc:"true if the user is disabled"`
	File     string      `json:"file,omitempty" doc:"ACL file that defines the user, who can be changed only in that file; absent for other users"`
	Keys     []accessKey `json:"keys" doc:"dates of the user's valid secret keys, the newest key first; the keys themselves are not returned"`
	Rights   []rightRow  `json:"rights" doc:"rights (ACL entries) of the user"`

	Namespace     string `json:"namespace,omitempty" doc:"namespace to which the user is confined; absent if there is none"`
	NamespaceRole string `json:"namespaceRole,omitempty" doc:"role of a confined user within its namespace"`
}

type accessKey struct {
	Created time.Time `json:"created,omitzero" doc:"time at which the secret key was created; absent if unknown"`
	Expires time.Time `json:"expires,omitzero" doc:"time at which the secret key stops working; absent if the key does not expire"`

	Clients     []keyClient `json:"clients,omitempty" doc:"hosts that have used the key, the latest first"`
	UnusedSince time.Time   `json:"unusedSince,omitzero" doc:"time since which no client has used the key; absent if it has clients, or if a server has not answered"`

	index int // in auth.User.Keys
}

type keyClient struct {
	Address string    `json:"address" doc:"IP address of the host, or the words other hosts"`
	Last    time.Time `json:"last" doc:"time at which the host last used the key"`
}

// withUse adds the use of the keys to a user.
func (row accessUser) withUse(use *diagnosis.ActivityReport) accessUser {
	for i := range row.Keys {
		k := &row.Keys[i]
		for _, c := range use.Clients(row.Name, k.index) {
			k.Clients = append(k.Clients, keyClient{c.Host(), c.Last})
		}
		if len(k.Clients) == 0 {
			k.UnusedSince = use.UnusedSince(auth.Key{Created: k.Created})
		}
	}
	return row
}

// unaskedServers returns the servers whose clients are missing in a report.
func unaskedServers(use *diagnosis.ActivityReport) (addrs []string) {
	for _, w := range use.Servers {
		if w.Error != "" {
			addrs = append(addrs, w.Addr)
		}
	}
	return addrs
}

func accessUserOf(u *auth.User) accessUser {
	row := accessUser{Name: u.Name, Role: cmp.Or(string(u.Role), "none"), Disabled: u.Disabled, File: u.File, Keys: []accessKey{}, Rights: []rightRow{}}
	confined, roleThere := u.Confinement()
	row.Namespace, row.NamespaceRole = confined, string(roleThere)
	for i, k := range u.Keys {
		if k.Expires.IsZero() || k.Expires.After(time.Now()) {
			row.Keys = append(row.Keys, accessKey{Created: k.Created, Expires: k.Expires, index: i})
		}
	}
	for _, e := range u.Entries {
		row.Rights = append(row.Rights, rightRow{e.Resource.String(), e.Actions.Names(), e.Sources, e.Deny, e.Default})
	}
	return row
}

// explainAccess replaces the errors of brokers that have no users.
func explainAccess(err error) error {
	e, ok := errors.AsType[*protocol.Error](err)
	switch {
	case !ok:
	case errors.Is(err, protocol.ErrAccessOff):
		return errAccessOff
	case e.Code == protocol.RequestCodeNotSupported:
		return apierror.Refused(http.StatusConflict, "These brokers are RocketMQ: manage their users with mqadmin.")
	case e.Code == protocol.InvalidParameter:
		return apierror.Invalid("%v", e.Remark)
	}
	return err
}

var errAccessOff = apierror.Refused(http.StatusConflict, "Access control is off: whoever reaches a broker can read and delete everything. Start the servers with --auth to manage keys and rights.")

type accessQuery struct {
	Text string `json:"q" doc:"return only users whose name contains this text, ignoring case"`
	Sort string `json:"sort" enum:"name|role|keys" doc:"column by which the list is sorted; default: by name"`
	api.Ordering
}

type accessList struct {
	Query accessQuery  `json:"-"`
	Mode  string       `json:"mode" enum:"on|log|off" doc:"mode of access control; in the mode log, requests without the necessary right are logged but still served"`
	Users []accessUser `json:"users" doc:"users that match the query; empty if access control is off"`

	Unasked []string `json:"unasked,omitempty" doc:"servers that have not said how their clients use the keys"`
}

func ListAccess(ctx context.Context, c *api.Call, in *accessQuery) (*accessList, error) {
	listing, err := accessadmin.Users(ctx, c.Admin, c.Target)
	list := &accessList{Query: *in, Mode: "on", Users: []accessUser{}}
	if err = explainAccess(err); errors.Is(err, errAccessOff) {
		list.Mode, err = "off", nil
	} else if listing.LogOnly {
		list.Mode = "log"
	}
	use := new(diagnosis.ActivityReport)
	if len(listing.Users) > 0 {
		use = diagnosis.LastUses(ctx, c.Admin, c.Target, "")
	}
	list.Unasked = unaskedServers(use)
	for _, u := range listing.Users {
		if strings.Contains(strings.ToLower(u.Name), strings.ToLower(in.Text)) {
			list.Users = append(list.Users, accessUserOf(&u).withUse(use))
		}
	}
	api.Sort(c, list.Users, in.Sort, in.Ordering,
		api.LowestFirst("name", func(u accessUser) string { return u.Name }),
		api.LowestFirst("role", func(u accessUser) string { return u.Role }),
		api.HighestFirst("keys", func(u accessUser) int { return len(u.Keys) }),
	)
	return list, err
}

// findAccessUser returns a user of the brokers, without its secrets.
func findAccessUser(ctx context.Context, c *api.Call, name string) (*auth.User, error) {
	listing, err := accessadmin.Users(ctx, c.Admin, c.Target)
	if err != nil {
		return nil, explainAccess(err)
	}
	i := slices.IndexFunc(listing.Users, func(u auth.User) bool { return u.Name == name })
	if i < 0 {
		return nil, apierror.Missing("there is no user %s", name)
	}
	return &listing.Users[i], nil
}

type accessUserPage struct {
	accessUser
	Unasked []string `json:"unasked,omitempty" doc:"servers that have not said how their clients use the keys"`
	// Activity is that of the last day. The API has an operation of its own for it.
	Activity *activityPage `json:"-"`
	// MayLogIn is set if a password would let the user log in to this console.
	MayLogIn bool `json:"-"`
	// OddName is set if the console accepts no login with the user's name.
	OddName bool `json:"-"`
}

func ShowAccessUser(ctx context.Context, c *api.Call, in *userQuery) (*accessUserPage, error) {
	u, err := findAccessUser(ctx, c, in.Name)
	if err != nil {
		return nil, err
	}
	var recent *activityPage
	var asking sync.WaitGroup
	if c.ForPage {
		asking.Go(func() { recent = recentActivity(ctx, c, u.Name) })
	}
	use := diagnosis.LastUses(ctx, c.Admin, c.Target, u.Name)
	asking.Wait()
	return &accessUserPage{
		accessUser: accessUserOf(u).withUse(use),
		Unasked:    unaskedServers(use),
		Activity:   recent,
		MayLogIn:   sharesUsers(c) && u.HasRole(),
		OddName:    !account.ValidName(u.Name),
	}, nil
}

// sharesUsers reports whether the users of the console are those of access control.
func sharesUsers(c *api.Call) bool { return c.Users.Directory.Guard() != nil }

var errLockOut = apierror.Invalid("you would lock yourself out: log in as another administrator for this change")

// changeAccess sends a command, and returns a result that leads to the page of its user.
func changeAccess(ctx context.Context, c *api.Call, command auth.Command) (*api.Done, error) {
	locksOut := command.Op == auth.OpDelete || command.Role != nil && *command.Role != auth.Admin || command.Disabled != nil && *command.Disabled
	if locksOut && command.Name == c.User.Name && sharesUsers(c) {
		return nil, errLockOut
	}
	// Programs, which have no session, may rely on the API to end a confinement.
	command.KeepConfined = c.Session != ""
	_, err := accessadmin.ChangeUser(ctx, c.Admin, c.Target, command)
	if errors.Is(err, auth.ErrEndsConfinement) {
		return nil, apierror.Invalid("user %s is confined to a namespace, and this change would end the confinement", command.Name)
	}
	if err != nil {
		return nil, explainAccess(err)
	}
	return &api.Done{Message: c.Say("User %s was changed.", command.Name), Location: display.PathTo("access", command.Name)}, nil
}

// roleNamed returns the role of a parameter with a valid value, or nil for "".
func roleNamed(name string) *auth.Role {
	if r, err := auth.ParseRole(name); name != "" && err == nil {
		return &r
	}
	return nil
}

type newKey struct {
	api.Done
	AccessKey string `json:"accessKey" doc:"access key for clients, which is the name of the user"`
	SecretKey string `json:"secretKey" doc:"the new secret key; save it now, because no later request returns it"`
}

// withNewKey is changeAccess for a command that needs a secret key.
func withNewKey(ctx context.Context, c *api.Call, command auth.Command) (*newKey, error) {
	command.Secret = auth.NewSecret()
	result, err := changeAccess(ctx, c, command)
	if err != nil {
		return nil, err
	}
	result.Message = c.Say("User %s has a new key.", command.Name)
	return &newKey{*result, command.Name, command.Secret}, nil
}

type accessUserInput struct {
	Name string `json:"name" need:"true" doc:"name of the new user, which is also the user's access key"`
	Role string `json:"role" enum:"none|viewer|operator|admin" doc:"role of the new user; default: none"`
}

func CreateAccessUser(ctx context.Context, c *api.Call, in *accessUserInput) (*newKey, error) {
	// Brokers would add the key to a user that has only a password.
	if _, err := findAccessUser(ctx, c, in.Name); err == nil {
		return nil, apierror.Invalid("user %s exists already", in.Name)
	} else if apierror.StatusOf(err) != http.StatusNotFound {
		return nil, err
	}
	return withNewKey(ctx, c, auth.Command{Op: auth.OpCreate, Name: in.Name, Role: roleNamed(in.Role)})
}

type accessUserChange struct {
	Name     string `json:"name" doc:"name of the user"`
	Role     string `json:"role" enum:"none|viewer|operator|admin" doc:"new role of the user; default: unchanged"`
	Disabled *bool  `json:"disabled" doc:"true disables the user, and false enables the user again; default: unchanged"`
}

func ChangeAccessUser(ctx context.Context, c *api.Call, in *accessUserChange) (*api.Done, error) {
	return changeAccess(ctx, c, auth.Command{Op: auth.OpUpdate, Name: in.Name, Role: roleNamed(in.Role), Disabled: in.Disabled})
}

func DeleteAccessUser(ctx context.Context, c *api.Call, in *userRemoval) (*api.Done, error) {
	u, err := findAccessUser(ctx, c, in.Name)
	if err == nil {
		err = in.approve(ctx, c, u)
	}
	if err != nil {
		return nil, err
	}
	_, err = changeAccess(ctx, c, auth.Command{Op: auth.OpDelete, Name: in.Name})
	return &api.Done{Message: c.Say("User %s was deleted.", in.Name), Location: "/access"}, err
}

type keyRotation struct {
	Name  string `json:"name" doc:"name of the user"`
	Grace string `json:"grace" doc:"how long the old keys stay valid, such as 0s, 30m or 7d; default: 24h"`
}

func RotateKey(ctx context.Context, c *api.Call, in *keyRotation) (*newKey, error) {
	grace, err := textvalue.Duration(cmp.Or(in.Grace, "24h"))
	if err != nil {
		return nil, apierror.Invalid("%s: %v", "grace", err)
	}
	return withNewKey(ctx, c, auth.Command{Op: auth.OpRotate, Name: in.Name, Grace: grace})
}

func RetireKeys(ctx context.Context, c *api.Call, in *userRemoval) (*api.Done, error) {
	u, err := findAccessUser(ctx, c, in.Name)
	if err != nil {
		return nil, err
	}
	if _, err := c.Approve(ctx, &change.RetireKeys{User: u}, in.Confirming); err != nil {
		return nil, err
	}
	return changeAccess(ctx, c, auth.Command{Op: auth.OpRetire, Name: in.Name})
}

type loginInput struct {
	Name     string `json:"name" doc:"name of the user"`
	Password string `json:"password" need:"true" secret:"true" doc:"password for the console, at least 10 characters"`
}

// SetLogin gives a user a password for the console. Its role, and so the rights of its keys, do not change.
func SetLogin(ctx context.Context, c *api.Call, in *loginInput) (*api.Done, error) {
	if u, found := c.Users.Directory.Find(in.Name); !found {
		return nil, apierror.Missing("there is no user %s", in.Name)
	} else if !u.HasRole() {
		return nil, apierror.Invalid("user %s needs a role to log in to the console", in.Name)
	}
	return &api.Done{Message: c.Say("User %s was changed.", in.Name)}, c.Users.Set(ctx, in.Name, "", in.Password)
}
