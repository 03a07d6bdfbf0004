// Package writerclock verifies the clock and time zone that the application uses for record
// timestamps. A timestamp column does not store its zone, and a wrongly declared zone can expire
// records hours early.
//
// The check compares two samples of the highest message ids (see package clocksample). A key that
// appears only in the second sample was committed between them. Its timestamp must also lie between
// them, or be earlier by at most one handler duration, because the timestamp is taken when
// handling starts.
//
// Samples are ordered by key instead of time, because renewal writes the current time in the
// declared zone, which would confirm any declaration. With UUIDv7 the highest ids are the newest
// records. With random ids they are a random subset, and verification takes longer.
package writerclock
