// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clientsql

import "strings"

// Dialect identifies the kind of database, which determines the SQL statements that an [Inbox] uses.
type Dialect int

// The supported databases.
const (
	// PostgreSQL is the dialect of PostgreSQL.
	PostgreSQL Dialect = iota + 1
	// MySQL is the dialect of MySQL and MariaDB. The tables that the handler changes must use a storage engine with
	// transactions, such as InnoDB.
	MySQL
	// SQLite is the dialect of SQLite.
	SQLite
)

// statements holds the SQL of a dialect for one table.
type statements struct {
	create string
	insert string // key_hash, consumer, handled_ms. It affects no row if the key exists, and waits for a transaction that has inserted it
	forget string // consumer, handled_ms

	// Only for MySQL, where a DELETE locks every row that it reads.
	findIndex  string // returns a row if the table has the index
	oldKeys    string // consumer, handled_ms, limit
	forgetKeys string // a format for the placeholders of the keys; keys, handled_ms
	addIndex   string
}

// statements returns the SQL for a table. ok is false for an unknown dialect.
//
// The key is a hash, so that its length has no limit, and no collation takes two keys for the same.
func (d Dialect) statements(table string) (s statements, ok bool) {
	into := " INTO " + table + " (key_hash, consumer, handled_ms) VALUES "
	s.create = "CREATE TABLE IF NOT EXISTS " + table + " (key_hash CHAR(64) NOT NULL PRIMARY KEY, consumer VARCHAR(255) NOT NULL, handled_ms BIGINT NOT NULL)"
	s.forget = "DELETE FROM " + table + " WHERE consumer = ? AND handled_ms < ?"
	switch d {
	case PostgreSQL:
		s.insert = "INSERT" + into + "($1, $2, $3) ON CONFLICT DO NOTHING"
		s.forget = "DELETE FROM " + table + " WHERE consumer = $1 AND handled_ms < $2"
	case MySQL:
		const index = "INDEX consumer_handled (consumer, handled_ms)"
		s.findIndex = "SHOW INDEX FROM " + table + " WHERE Column_name = 'handled_ms' AND Seq_in_index = 2"
		s.oldKeys = "SELECT key_hash FROM " + table + " WHERE consumer = ? AND handled_ms < ? LIMIT ?"
		s.forgetKeys = "DELETE " + table + " FROM " + table + " FORCE INDEX (PRIMARY) WHERE key_hash IN (%s) AND handled_ms < ?"
		s.addIndex = "ALTER TABLE " + table + " ADD " + index
		s.create = strings.TrimSuffix(s.create, ")") + ", " + index + ") ENGINE=InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"
		s.insert = "INSERT IGNORE" + into + "(?, ?, ?)"
	case SQLite:
		s.insert = "INSERT" + into + "(?, ?, ?) ON CONFLICT DO NOTHING"
	default:
		return s, false
	}
	return s, true
}
