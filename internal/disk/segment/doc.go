// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package segment stores a long sequence of bytes in files of equal size. The name of each file is the offset of its
// first byte.
//
// The type Files represents one sequence of bytes and the files that store it. New files are added at the end of the
// sequence, and old files are removed from its beginning. Each file gets its final size when it is created, and the
// parts that were not written read as zeros. If a file is removed during a read, that read can still finish.
//
// The type Handles limits the total number of open files. Several values of type Files can share one such limit.
//
// The corresponding classes of RocketMQ are MappedFileQueue and MappedFile. Unlike those, this package does not map
// files into memory.
//
// # Compressed files
//
// A file of a log (see OpenLog) has one of two forms: plain, with the name N, or compressed, with the name
// N.compressed. Package zfile has the format. Both forms have the same offsets, and support the same reads and writes.
// So repair, truncation and the appends after a truncation work in place, and never need room for a second file. The
// caller decides when a file changes its form.
//
// Files.Compress and Files.Unpack take the same steps:
//
//  1. Write the other form to N.copy, and sync it.
//  2. Drop the copy from the page cache, read it back, and compare it with the original.
//  3. Lock the file's gate. Give up if the file was written to or removed since step 1 began.
//  4. Rename the copy, and sync the directory.
//  5. Remove the original, and sync the directory.
//  6. Close the original, and unlock the gate. Reads that are under way finish with the original.
//
// A start removes N.copy. If it finds both forms, the plain one wins. Nothing was written between steps 3 and 6, so both
// are equal. After an error, the file takes no write until its other form is removed and its directory is synced. So two
// forms that differ are the work of somebody else, and the start is refused: see CheckForms. Writing, removing and
// opening a file take its gate, so nobody mistakes a change of form for a deletion.
//
// A file stays plain if a sample of its blocks, or the whole copy, saves less than a twentieth. That is remembered until
// the file is written to. After a restart, only the sample is read again. A marker file would lock RocketMQ out.
//
// Writes make a compressed file grow. Once they have added a sixteenth of the plain size, it can be compressed again.
//
// A compressed block that is damaged or cut off reads as zeros. That is ordinary damage to the records in it, which the
// store finds and repairs. A compressed file that another program has deleted is replaced by a compressed file of
// zeros, so its repair needs about the space that the deletion has freed.
//
// RocketMQ refuses to start if a file in the log's directory has another size than the configured one, or a name that
// is not a number. So it opens no log that has a compressed file.
//
// The lock order is: logForms.converting, form.gate, Handles.mu, Files.mu.
package segment
