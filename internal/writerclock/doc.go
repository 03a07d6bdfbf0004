// Package writerclock finds out with which clock and in which time zone the application dates its
// records. A column without time zone does not say it, and a mapping that names the wrong zone
// can make proofs expire hours too early.
//
// It compares two samples of the highest message ids. A key that only the second sample has was
// committed in between. Its time must be in between too, or earlier by at most the duration of a
// handler, because a record is dated when the handlers start.
//
// The samples follow the key and not the time, because a renewal gives an old record the current
// time in the declared zone, which would confirm any declaration. With UUIDv7 the highest ids are
// the newest records. With random ids they are a random subset, and verification takes longer.
package writerclock
