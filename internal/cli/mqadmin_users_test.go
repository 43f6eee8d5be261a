// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"strings"
	"testing"
)

func TestMQAdminManagesAndCopiesUsers(t *testing.T) {
	t.Parallel()
	args := []string{"server", "--console=false", "--auth", "--set", `initAuthenticationUser={"username":"root","password":"` + rootSecret + `"}`}
	from, to := start(t, quiet(t, args...)...), start(t, quiet(t, args...)...)
	environ := []string{accessKeyVariable + "=root", secretKeyVariable + "=" + rootSecret, "NAMESRV_ADDR=" + from.says["name server"]}
	addresses := strings.NewReplacer("FROM", from.says["broker"], "TO", to.says["broker"])
	for _, step := range []struct {
		line string
		code int
		want string // with single spaces
	}{
		{"createUser -c DefaultCluster -u shop -p first-secret", 0, "create user to FROM success."},
		{"createUser -b FROM -u shop -p other-secret", 1, "The user is existed"},
		{"updateUser -b FROM -u shop", 1, "use -p"},
		{"updateUser -b FROM -u shop -s disable", 0, "update user to FROM success."},
		{"getUser -b FROM -u shop", 0, "#UserName #Password #UserType #UserStatus shop first-secret Normal disable"},
		{"getUser -b FROM -u nobody", 1, "does not exist"},
		{"createAcl -b FROM -s User:shop -r Topic:a,Group:g* -a Pub,Sub -i 10.0.0.0/8 -d Allow", 0, "create acl to FROM success."},
		{"updateAcl -b FROM -s User:shop -r Topic:a -a Pub -d Deny", 0, "update acl to FROM success."},
		{"getAcl -b FROM -s User:shop", 0, "User:shop Custom Group:g* [Pub, Sub] [10.0.0.0/8] Allow"},
		{"copyUser -f FROM -t TO -u shop,nobody", 1, "nothing was copied"},
		{"copyUser -f FROM -t TO", 0, "copy user of shop from FROM to TO success."},
		{"copyAcl -f FROM -t TO -s User:shop", 0, "copy acl of User:shop from FROM to TO success."},
		{"listUser -b TO -f sho", 0, "#UserStatus shop first-secret Normal disable"},
		{"deleteAcl -b TO -s User:shop -r Group:g*", 0, "delete acl to TO success."},
		{"listAcl -b TO", 0, "#Decision User:shop Custom Topic:a [Pub] null Deny"},
		{"deleteUser -b TO -u shop", 0, "delete user to TO success."},
		{"getUser -b TO -u shop", 1, "does not exist"},
	} {
		code, out, errOut := command(t, environ, strings.Fields("mqadmin "+addresses.Replace(step.line))...)
		if got := strings.Join(strings.Fields(out+errOut), " "); code != step.code || !strings.Contains(got, addresses.Replace(step.want)) {
			t.Errorf("%s: code %d, %q; want %q", step.line, code, got, step.want)
		}
	}
}
