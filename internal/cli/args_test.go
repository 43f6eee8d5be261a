// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestArgumentErrorsNameArgumentAndUsage(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"produce":                           "missing topic: goddard produce TOPIC [MESSAGE...]",
		"consume":                           "missing topic: goddard consume TOPIC",
		"consume orders more":               `unexpected argument "more": goddard consume TOPIC`,
		"topic list orders":                 `unexpected argument "orders": goddard topic list`,
		"topic create":                      "missing topic: goddard topic create TOPIC...",
		"group create":                      "missing group: goddard group create GROUP...",
		"group check a b":                   `unexpected argument "b": goddard group check [GROUP]`,
		"message get a b":                   `unexpected argument "b": goddard message get (ID | --key KEY`,
		"message trace a b":                 `unexpected argument "b": goddard message trace (ID | --key KEY)`,
		"dlq resend":                        "missing group: goddard dlq resend GROUP (--all",
		"dump commitlog":                    "missing path: goddard dump commitlog PATH...",
		"verify":                            "missing directory: goddard verify DIRECTORY",
		"bench produce a b":                 `unexpected argument "b": goddard bench produce [TOPIC]`,
		"status --watch 5s":                 `unexpected argument "5s": write --watch=5s`,
		"status --watch=-1s":                `invalid argument "-1s" for "-w, --watch" flag: a duration cannot be negative`,
		"status --from=":                    "--from=: want a time in the past",
		"status --from 2999-01-01T00:00:00": "--from=2999-01-01T00:00:00: want a time in the past",
		"status --from 1h --watch":          "--watch shows the present, and --from the past",
		"status --since 1h":                 "unknown flag: --since\ngoddard: instead of --since, use --from",
		"server start":                      `unexpected argument "start": goddard server`,
		"topic lst":                         `unknown command "lst" for "goddard topic": did you mean list or lite?`,
		"dlq purge":                         `unknown command "purge" for "goddard dlq"`,
		"message get --nothing":             "unknown flag: --nothing\n",

		"consume orders -q 1":            "unknown shorthand flag: 'q' in -q: did you mean --queue?",
		"produce orders -g shop":         "unknown shorthand flag: 'g' in -g: did you mean --group?",
		"group replay g --to 1h":         "unknown flag: --to: did you mean --until?",
		"topic export --to 1h":           "unknown flag: --to: did you mean --until?",
		"dump commitlog d --until 1":     "unknown flag: --until: did you mean --to?",
		"topic create t --orderly":       "unknown flag: --orderly: did you mean --order?",
		"group create g --order":         "unknown flag: --order: did you mean --order-by or --orderly?",
		"group create g --max-retries 3": "unknown flag: --max-retries: did you mean --retry-max?",
		"group update g --orderly false": `"false" was taken as an argument; to set the flag, write --orderly=false`,
	} {
		var out, errOut bytes.Buffer
		code := Run(t.Context(), strings.Fields(args), nil, &out, &errOut)
		if code != exitUsage || !strings.HasPrefix(errOut.String(), "goddard: "+want) || out.Len() > 0 {
			t.Errorf("%s: exit code %d, printed %q, error %q; want %q", args, code, out.String(), errOut.String(), want)
		}
	}
}
