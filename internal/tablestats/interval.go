package tablestats

// interval is what happened to the table between two looks.
type interval struct {
	// known is false when the statistics may have started again in between: after a reset, for
	// another table, or after a start of the server, which may be another server.
	known bool
	// deleted records, including deletions that were rolled back.
	deleted int64
	// added records were inserted and committed. After a recount, all inserts count as added.
	added int64
	// aborted inserts were refused by the unique key or rolled back with their handler. The table's
	// counters cannot tell the two apart. The number is unknown, and 0, after a recount.
	aborted int64
}

// between derives an interval from two readings of the counters. An UPDATE changes none of the
// counters used here, so renewals do not count.
func between(before, after Counters) interval {
	if before.Table != after.Table ||
		!sameInstant(before.StatsReset, after.StatsReset) || !sameInstant(before.ServerStart, after.ServerStart) ||
		after.Inserted < before.Inserted || after.Deleted < before.Deleted || after.Recounts < before.Recounts {
		return interval{}
	}
	inserted, deleted := after.Inserted-before.Inserted, after.Deleted-before.Deleted
	var aborted int64
	// VACUUM, ANALYZE and TRUNCATE overwrite the live count.
	if before.Recounts == after.Recounts && before.Files == after.Files {
		aborted = min(max(inserted-deleted-(after.Live-before.Live), 0), inserted)
	}
	leasesAdded, leasesDeleted := max(after.Leases-before.Leases, 0), max(before.Leases-after.Leases, 0)
	return interval{
		known:   true,
		deleted: max(deleted-leasesDeleted, 0),
		added:   max(inserted-aborted-leasesAdded, 0),
		aborted: aborted,
	}
}
