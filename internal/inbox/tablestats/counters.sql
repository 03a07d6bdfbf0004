-- PostgreSQL's statistics of one table, partitions summed up, as
-- one row of JSON. $1 oid of the table.
WITH leaves AS (
	SELECT relid AS oid FROM pg_catalog.pg_partition_tree($1::oid::regclass) WHERE isleaf
	UNION SELECT $1::oid WHERE (SELECT relkind FROM pg_catalog.pg_class WHERE oid = $1::oid) <> 'p'
), tables AS (
	SELECT l.oid,
		pg_catalog.pg_stat_get_live_tuples(l.oid) AS live,
		pg_catalog.pg_stat_get_vacuum_count(l.oid) + pg_catalog.pg_stat_get_autovacuum_count(l.oid)
			+ pg_catalog.pg_stat_get_analyze_count(l.oid) + pg_catalog.pg_stat_get_autoanalyze_count(l.oid) AS recounts,
		c.reltuples
	FROM leaves l, LATERAL (
		SELECT c.reltuples FROM pg_catalog.pg_class c
		WHERE c.oid = l.oid OFFSET 0) c -- OFFSET keeps the index on oid in use: PostgreSQL expects 500 partitions
)
SELECT json_build_object(
	'clock', clock_timestamp(),
	'table', $1::oid::bigint,
	'files', coalesce(sum(pg_catalog.pg_relation_filenode(t.oid)::bigint), 0)::bigint,
	'serverStart', pg_catalog.pg_postmaster_start_time(),
	'statsReset', (SELECT pg_catalog.pg_stat_get_db_stat_reset_time(oid) FROM pg_catalog.pg_database
		WHERE datname = current_database()),
	'inserted', coalesce(sum(pg_catalog.pg_stat_get_tuples_inserted(t.oid)), 0)::bigint,
	'deleted', coalesce(sum(pg_catalog.pg_stat_get_tuples_deleted(t.oid)), 0)::bigint,
	'live', coalesce(sum(t.live), 0)::bigint,
	-- A crash resets live and recounts, and live stays too low until the next vacuum or analyze.
	-- reltuples survives a crash, but does not follow each transaction.
	'rows', coalesce(sum(CASE WHEN t.recounts > 0 THEN t.live ELSE greatest(t.live, t.reltuples::bigint) END), 0)::bigint,
	'bytes', coalesce(sum(pg_catalog.pg_total_relation_size(t.oid)), 0)::bigint,
	'dead', coalesce(sum(pg_catalog.pg_stat_get_dead_tuples(t.oid)), 0)::bigint,
	'recounts', coalesce(sum(t.recounts), 0)::bigint
)
FROM tables t
