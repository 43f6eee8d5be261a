// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package render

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

// Format is the flag --output.
type Format struct {
	Value   string
	Allowed []string
}

func (o *Format) AddTo(cmd *cobra.Command, allowed ...string) {
	o.Value, o.Allowed = allowed[0], allowed
	cmd.Flags().VarP(o, "output", "o", "output format: "+strings.Join(allowed, ", "))
}

func (o *Format) Type() string { return strings.Join(o.Allowed, "|") }

func (o *Format) String() string { return o.Value }

func (o *Format) Set(text string) error {
	if !slices.Contains(o.Allowed, text) {
		return fmt.Errorf("want %s", strings.Join(o.Allowed, " or "))
	}
	o.Value = text
	return nil
}

// PrintJSON writes v as one line.
func PrintJSON(w io.Writer, v any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(v)
}

// Table prints rows in columns. It prints nothing if there are no rows.
type Table struct {
	Head []string
	Rows [][]string
}

// Add appends a row. Cells that would break the columns or control the terminal are quoted: clients choose their ids.
func (t *Table) Add(cells ...string) {
	for i, c := range cells {
		if cells[i] = Readable(c); strings.ContainsRune(c, '\t') {
			cells[i] = strconv.Quote(c)
		}
	}
	t.Rows = append(t.Rows, cells)
}

func (t *Table) Print(w io.Writer) error {
	if len(t.Rows) == 0 {
		return nil
	}
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range append([][]string{t.Head}, t.Rows...) {
		if _, err := fmt.Fprintln(columns, strings.Join(row, "\t")); err != nil {
			return err
		}
	}
	return columns.Flush()
}

// ReportNone prints to standard error that a list is empty. Output for programs has no such line.
func ReportNone(cmd *cobra.Command, format, what string) {
	if format == "text" {
		cmd.PrintErrf("no %s found\n", what)
	}
}
