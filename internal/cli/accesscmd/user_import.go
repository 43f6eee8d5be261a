// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accesscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Variables with the keys of a super user of the cluster that users are imported from.
const (
	SourceAccessKeyVariable = "GODDARD_SOURCE_ACCESS_KEY"
	SourceSecretKeyVariable = "GODDARD_SOURCE_SECRET_KEY"
)

// userImport is a run of 'goddard user import'.
type userImport struct {
	command.ClusterFlags
	from            []string
	source          admin.Target
	file            string
	replace, dryRun bool
	guard           confinementGuard
	note            func(text string) // to standard error
}

func newUserImport() *cobra.Command {
	var im userImport
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Copy users with their keys and rights from RocketMQ",
		Long: "Copy users with their secret keys and rights, so that their clients need no change.\n\n" +
			"--file reads a plain_acl.yml. Its white lists are not imported. --from asks all masters of a running\n" +
			"cluster of RocketMQ 5.3 or later, or of Goddard, with the keys of a super user in " + SourceAccessKeyVariable + " and " + SourceSecretKeyVariable + ". A user who differs\n" +
			"between brokers is reported and left out; --from-broker selects a broker. Users that exist stay as they are, unless --replace is given.",
		Example: "  goddard user import --file conf/plain_acl.yml\n  goddard user import --from 192.0.2.7:9876 --dry-run",
		RunE: func(cmd *cobra.Command, _ []string) error {
			command.BeginWork(cmd)
			im.note = func(text string) { _, _ = render.Fprintln(cmd.ErrOrStderr(), "goddard: "+text) }
			var users []auth.User
			var left, err error
			switch {
			case (im.file == "") == (len(im.from) == 0):
				return command.Usagef("give either --file or --from")
			case im.file != "":
				users, err = im.readFile()
			default:
				users, left, err = im.askBrokers(cmd.Context())
			}
			if err != nil {
				return err
			}
			if len(users) == 0 {
				return errors.Join(fmt.Errorf("%s has no user to import", cmp.Or(im.file, strings.Join(im.from, ";"))), left)
			}
			return errors.Join(im.store(cmd, users), left)
		},
	}
	im.AddTo(cmd)
	command.DryRunFlag(cmd, &im.dryRun)
	flags := cmd.Flags()
	flags.StringVar(&im.file, "file", "", "plain_acl.yml `file` to read")
	flags.Var((*command.AddrList)(&im.from), "from", "name servers of the cluster to read")
	flags.StringVar(&im.source.Cluster, "from-cluster", "", "`name` of the cluster to read, if its name servers have several")
	flags.StringVar(&im.source.Broker, "from-broker", "", "`name` of the only broker to read")
	flags.BoolVar(&im.replace, "replace", false, "replace the keys and rights of users that exist")
	im.guard.addTo(cmd)
	return cmd
}

func (im *userImport) readFile() ([]auth.User, error) {
	plain, err := auth.PlainFiles{Main: im.file}.Read()
	if err != nil {
		return nil, err
	}
	for _, warning := range plain.Warnings {
		im.note(warning)
	}
	if len(plain.Trusted) > 0 {
		im.note("globalWhiteRemoteAddresses is not imported: clients at " + strings.Join(plain.Trusted, ", ") + " need keys")
	}
	for _, u := range plain.Users {
		if u.Trusted != "" {
			im.note("whiteRemoteAddress of " + u.Name + " is not imported: its clients need the right secret key")
		}
	}
	return plain.Users, nil
}

// askBrokers returns the users that are equal at all brokers that have them. left names the others.
func (im *userImport) askBrokers(ctx context.Context) (users []auth.User, left, err error) {
	keys := signing.Credentials{AccessKey: os.Getenv(SourceAccessKeyVariable), SecretKey: os.Getenv(SourceSecretKeyVariable)}
	if keys.AccessKey == "" || keys.SecretKey == "" {
		return nil, nil, fmt.Errorf("--from needs the keys of a super user of that cluster in %s and %s", SourceAccessKeyVariable, SourceSecretKeyVariable)
	}
	source, err := admin.New(admin.Config{NameServers: im.from, Credentials: keys, PlainSecrets: command.TurnsTLSOff()})
	if err != nil {
		return nil, nil, command.Usagef("--from: %w", err)
	}
	defer func() { _ = source.Close() }()
	masters, err := source.Masters(ctx, im.source)
	if err != nil {
		return nil, nil, fmt.Errorf("--from: %w", err)
	}
	var faults []error
	at, differs := map[string][]string{}, map[string]bool{}
	for _, b := range masters {
		list, skipped, err := accessadmin.UsersWithSecrets(ctx, source, b)
		if protocol.CodeOf(err) == protocol.NoPermission {
			return nil, nil, fmt.Errorf("read the users of %s: %w %s and %s must hold the keys of a super user there", b, err, SourceAccessKeyVariable, SourceSecretKeyVariable)
		} else if err != nil {
			return nil, nil, fmt.Errorf("read the users of %s: %w; for RocketMQ before 5.3, use --file", b, err)
		}
		faults = append(faults, skipped)
		for _, u := range list {
			if i := slices.IndexFunc(users, func(seen auth.User) bool { return seen.Name == u.Name }); i < 0 {
				users = append(users, u)
			} else if fingerprint(&u) != fingerprint(&users[i]) && !differs[u.Name] {
				differs[u.Name] = true
				faults = append(faults, fmt.Errorf("user %s is left out, because it differs between %s and %s: choose with --from-broker", u.Name, at[u.Name][0], b.Name))
			}
			at[u.Name] = append(at[u.Name], b.Name)
		}
	}
	users = slices.DeleteFunc(users, func(u auth.User) bool { return differs[u.Name] || len(u.Keys) == 0 })
	for _, u := range users {
		if len(at[u.Name]) < len(masters) {
			im.note("user " + u.Name + " exists only at " + strings.Join(at[u.Name], ", ") + ", and gets its rights at all brokers")
		}
	}
	return users, errors.Join(faults...), nil
}

// fingerprint returns a text that is equal for users with the same key and rights.
func fingerprint(u *auth.User) string {
	var entries []string
	for _, e := range u.Entries {
		entries = append(entries, e.String())
	}
	slices.Sort(entries)
	return fmt.Sprintf("%q %q %v %q", u.Secret(), u.Role, u.Disabled, entries)
}

func (im *userImport) store(cmd *cobra.Command, users []auth.User) error {
	a, done, err := im.Open()
	if err != nil {
		return err
	}
	defer done()
	existing, err := usersNamed(cmd.Context(), a, &im.ClusterFlags, nil)
	if err != nil {
		return err
	}
	var errs []error
	for _, u := range users {
		result := "imported"
		if i := slices.IndexFunc(existing, func(e auth.User) bool { return e.Name == u.Name && e.File == "" }); i >= 0 && !im.replace {
			result = "skipped"
			im.note("user " + u.Name + " exists: --replace replaces its key and rights")
		} else if im.dryRun {
			result = "would be imported"
		} else if _, err := im.guard.send(cmd, a, im.Target, auth.Command{
			Op: auth.OpImport, Name: u.Name, Role: &u.Role, Disabled: &u.Disabled, Secret: u.Secret(), Entries: u.Entries,
		}); err != nil {
			errs = append(errs, fmt.Errorf("import user %s: %w", u.Name, im.Explain(err)))
			continue
		}
		if im.Output.Value == "json" {
			err = render.PrintJSON(cmd.OutOrStdout(), struct {
				userJSON
				Result string `json:"result"`
			}{jsonOfUser(u), result})
		} else {
			_, err = render.Fprintf(cmd.OutOrStdout(), "user %s %s: role %s, entries: %d\n", u.Name, result, cmp.Or(u.Role, "none"), len(u.Entries))
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
