// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

// outputFormat is the flag --output.
type outputFormat struct {
	value   string
	allowed []string
}

func (o *outputFormat) addTo(cmd *cobra.Command, allowed ...string) {
	o.value, o.allowed = allowed[0], allowed
	cmd.Flags().VarP(o, "output", "o", "output format: "+strings.Join(allowed, ", "))
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(allowed, cobra.ShellCompDirectiveNoFileComp))
}

func (o *outputFormat) Type() string   { return strings.Join(o.allowed, "|") }
func (o *outputFormat) String() string { return o.value }
func (o *outputFormat) Set(text string) error {
	if !slices.Contains(o.allowed, text) {
		return fmt.Errorf("want %s", strings.Join(o.allowed, " or "))
	}
	o.value = text
	return nil
}

// printJSON writes v as one line.
func printJSON(w io.Writer, v any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(v)
}

// moment is a time in ms since 1970, 0 for none. All commands print times in local time, and in UTC as JSON.
type moment int64

// String returns the time, or "-" for none.
func (m moment) String() string {
	if m <= 0 {
		return "-"
	}
	return msText(int64(m))
}

// MarshalJSON returns the time as in RFC 3339. Use it with omitzero.
func (m moment) MarshalJSON() ([]byte, error) { return json.Marshal(msJSON(int64(m))) }

// table prints rows in columns. It prints nothing if there are no rows.
type table struct {
	head []string
	rows [][]string
}

// add appends a row. Cells that would break the columns or control the terminal are quoted: clients choose their ids.
func (t *table) add(cells ...string) {
	for i, c := range cells {
		if cells[i] = readable(c); strings.ContainsRune(c, '\t') {
			cells[i] = strconv.Quote(c)
		}
	}
	t.rows = append(t.rows, cells)
}

func (t *table) print(w io.Writer) error {
	if len(t.rows) == 0 {
		return nil
	}
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range append([][]string{t.head}, t.rows...) {
		if _, err := fmt.Fprintln(columns, strings.Join(row, "\t")); err != nil {
			return err
		}
	}
	return columns.Flush()
}

// reportNone prints to standard error that a list is empty. Output for programs has no such line.
func reportNone(cmd *cobra.Command, format, what string) {
	if format == "text" {
		cmd.PrintErrf("no %s found\n", what)
	}
}
