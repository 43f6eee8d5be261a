// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package sentence describes events in English and Chinese sentences, for the command line and the console.
//
// Sentences are not stored, but built each time an event is shown. So events that an earlier release has saved get
// sentences too.
//
// The file events.txt has an entry for each event. An entry has three lines, and an empty line follows it:
//
//	in-sync set changed
//	The in-sync brokers of group {group} are now {in_sync:list}.[ Broker {left} has left.]
//	(the same in Chinese)
//
// The first line of an entry is a pattern for the event's log message. The first entry that matches is used. A pattern
// may have two kinds of wildcards:
//   - {name} matches any text. That text becomes a field of the event, so the entry's other two lines can show it with
//     {name}.
//   - A final "..." matches the rest of the message.
//
// The English and the Chinese sentence of an entry in events.txt may contain these placeholders:
//
//	{name}         the value of a field
//	{name:list}    a slice, with commas between its elements
//	{name:phrase}  a value that is translated with phrases.txt, which has the same format as events.txt
//	{name:if}      a condition: "[{lossy:if} text]" shows the text only if the field lossy is "true"
//	[text]         a part that is left out if one of its fields is missing
package sentence
