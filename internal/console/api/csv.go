// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"encoding/csv"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// CSVOptions are the parameters of all exports as CSV.
type CSVOptions struct {
	BOM bool `json:"bom" doc:"true begins a CSV file with a byte order mark, which Excel needs to read the file as UTF-8; default: false"`
}

// Table begins a CSV file. An error of w is reported by the result.
func (o CSVOptions) Table(w io.Writer) *csv.Writer {
	if o.BOM {
		_, _ = io.WriteString(w, "\uFEFF")
	}
	return csv.NewWriter(w)
}

const formulaSigns = "-+=@＝＋－＠"

// innerFormula matches a separator inside a text, and the start of a formula after it. A program that splits lines at
// semicolons or tabs does not see the double quotes around the text as such, so it also splits at line breaks.
var innerFormula = regexp.MustCompile(`([;\t\r\n])(["\x00]*[` + formulaSigns + `])`)

// Cells returns texts for a table that a spreadsheet program opens. It puts a single quote before all that the program
// may take for a formula, as OWASP recommends. A text that is only a number with a sign stays a number.
func Cells(texts ...string) []string {
	for i, text := range texts {
		first, _ := utf8.DecodeRuneInString(text)
		if text != "" && strings.ContainsRune(formulaSigns+"\t\r\n\x00", first) && !isNumber(text) {
			text = "'" + text
		}
		texts[i] = innerFormula.ReplaceAllString(text, "$1'$2")
	}
	return texts
}

// isNumber reports whether a text is a decimal number, such as -1.5e3.
func isNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && strings.Trim(text, "+-.0123456789eE") == "" // not -Inf or -0x1p1
}
