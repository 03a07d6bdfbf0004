-- Describes one table as a single JSON value, read in one snapshot.
--
-- $1 schema, $2 table.
WITH RECURSIVE namespace AS (
	SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = $1::name
), relation AS (
	SELECT c.* FROM pg_catalog.pg_class c JOIN namespace n ON c.relnamespace = n.oid WHERE c.relname = $2::name
), tree AS (
	-- pg_partition_tree would wait for a session that has locked a partition.
	SELECT oid, relkind FROM relation
	UNION ALL
	SELECT c.oid, c.relkind FROM tree t JOIN pg_catalog.pg_inherits i ON i.inhparent = t.oid AND t.relkind = 'p'
		JOIN pg_catalog.pg_class c ON c.oid = i.inhrelid
), leaves AS (
	SELECT oid AS relid FROM tree WHERE relkind <> 'p'
), published AS (
	-- The leaf tables whose deletes are published. A publication may name
	-- the table, an ancestor, their schema (PostgreSQL 15), or all tables.
	SELECT l.relid FROM leaves l JOIN pg_catalog.pg_publication p ON p.pubdelete
	WHERE p.puballtables OR EXISTS (
		SELECT FROM (SELECT l.relid UNION SELECT relid FROM pg_catalog.pg_partition_ancestors(l.relid)) AS above
			JOIN pg_catalog.pg_class c ON c.oid = above.relid
		WHERE EXISTS (SELECT FROM pg_catalog.pg_publication_rel pr WHERE pr.prpubid = p.oid AND pr.prrelid = c.oid)
		-- Older servers lack pg_publication_namespace, so go through pg_depend.
		OR EXISTS (SELECT FROM pg_catalog.pg_depend s JOIN pg_catalog.pg_depend d ON d.classid = s.classid
			AND d.objid = s.objid
			WHERE s.classid = to_regclass('pg_catalog.pg_publication_namespace')
			AND s.refclassid = 'pg_catalog.pg_namespace'::regclass AND s.refobjid = c.relnamespace
			AND d.refclassid = 'pg_catalog.pg_publication'::regclass AND d.refobjid = p.oid))
), unidentified AS (
	-- Published tables without a replica identity. PostgreSQL rejects DELETE on them.
	SELECT format('%I.%I', n.nspname, c.relname) AS name
	FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
	WHERE c.oid IN (SELECT relid FROM published) AND c.relkind = 'r' AND c.relpersistence = 'p' AND c.relreplident <> 'f'
	AND NOT EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisvalid AND i.indimmediate
		AND (c.relreplident = 'd' AND i.indisprimary OR c.relreplident = 'i' AND i.indisreplident))
), exclusive AS (
	-- Exclusively locked tables. Reading their sizes would block.
	SELECT DISTINCT l.relation AS oid FROM pg_catalog.pg_locks l JOIN tree t ON l.relation = t.oid
	WHERE l.mode = 'AccessExclusiveLock'
		AND l.database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
), builders AS (
	-- Without pg_read_all_stats, only the pid of another role's build is visible.
	SELECT p.pid, p.index_relid, p.command FROM pg_catalog.pg_stat_progress_create_index p
	JOIN pg_catalog.pg_locks l ON l.pid = p.pid AND l.mode = 'ShareUpdateExclusiveLock'
	JOIN relation r ON l.relation = r.oid
	WHERE p.datname = current_database()
)
SELECT json_build_object(
	'database', current_database(),
	'schemaExists', EXISTS (SELECT FROM namespace),
	'exists', EXISTS (SELECT FROM relation) OR EXISTS (
		SELECT FROM pg_catalog.pg_type t JOIN namespace n ON t.typnamespace = n.oid
		WHERE t.typname = $2::name AND t.typcategory <> 'A'),
	-- The table that the unqualified name resolves to, if that is a different table.
	'resolvedTable', coalesce((
		SELECT format('%I.%I', n.nspname, c.relname) FROM pg_catalog.pg_class c
			JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
		WHERE c.oid = to_regclass(quote_ident($2::text)) AND c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
			AND c.oid NOT IN (SELECT oid FROM relation)), ''),
	'kind', coalesce((
		SELECT CASE
			WHEN relispartition THEN 'partition'
			WHEN relkind = 'r' AND EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = relation.oid)
				THEN 'table with inheriting tables'
			ELSE CASE relkind
				WHEN 'r' THEN 'table' WHEN 'p' THEN 'partitioned table' WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view'
				WHEN 'f' THEN 'foreign table' WHEN 'S' THEN 'sequence' WHEN 'i' THEN 'index' WHEN 'I' THEN 'index'
					WHEN 'c' THEN 'type'
				ELSE 'object of another kind' END
			END FROM relation), 'type'),
	'oid', coalesce((SELECT oid::bigint FROM relation), 0),
	'persistence', coalesce((SELECT CASE relpersistence WHEN 'p' THEN 'permanent' WHEN 'u' THEN 'unlogged'
		ELSE 'temporary' END FROM relation), ''),
	'rowSecurity', coalesce((SELECT json_build_object('active', row_security_active(oid), 'role', current_user,
		'owner', pg_has_role(relowner, 'USAGE'))
		FROM relation WHERE relkind IN ('r', 'p')), '{}'),
	'bytes', coalesce((
		SELECT sum(CASE WHEN l.relid IN (SELECT oid FROM exclusive)
			THEN (SELECT sum(c.relpages) FROM pg_catalog.pg_class c WHERE c.oid = l.relid
				OR c.oid IN (SELECT i.indexrelid FROM pg_catalog.pg_index i
					WHERE i.indrelid = l.relid)) * current_setting('block_size')::bigint
			ELSE pg_catalog.pg_total_relation_size(l.relid) END)
		FROM leaves l JOIN pg_catalog.pg_class c ON c.oid = l.relid WHERE c.relkind IN ('r', 'm')), 0)::bigint,
	'columns', coalesce((
		SELECT json_agg(json_build_object(
			'name', a.attname,
			'type', pg_catalog.format_type(a.atttypid, a.atttypmod),
			'typeOID', a.atttypid::bigint,
			'maxLength', CASE WHEN a.atttypid = 'varchar'::regtype AND a.atttypmod > 4
				THEN a.atttypmod - 4 ELSE 0 END,
			'hasDefault', a.atthasdef OR a.attidentity <> ''
				OR EXISTS (SELECT FROM pg_catalog.pg_type t WHERE t.oid = a.atttypid AND t.typdefault IS NOT NULL),
			'nullable', NOT a.attnotnull AND NOT (WITH RECURSIVE domains AS (
				SELECT t.typbasetype, t.typnotnull FROM pg_catalog.pg_type t WHERE t.oid = a.atttypid AND t.typtype = 'd'
				UNION ALL SELECT t.typbasetype, t.typnotnull FROM domains d
					JOIN pg_catalog.pg_type t ON t.oid = d.typbasetype AND t.typtype = 'd')
				SELECT coalesce(bool_or(typnotnull), false) FROM domains),
			'generated', a.attgenerated <> '' OR a.attidentity = 'a',
			'nondeterministicCollation', NOT coalesce((SELECT collisdeterministic FROM pg_catalog.pg_collation
				WHERE oid = a.attcollation), true)
		) ORDER BY a.attnum)
		FROM pg_catalog.pg_attribute a JOIN relation r ON a.attrelid = r.oid
			WHERE a.attnum > 0 AND NOT a.attisdropped), '[]'),
	'indexes', coalesce((
		SELECT json_agg(json_build_object(
			'name', c.relname,
			'method', m.amname,
			'columns', (SELECT json_agg(coalesce(a.attname, '') ORDER BY k.position)
				FROM unnest(i.indkey) WITH ORDINALITY k(attnum, position)
				LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum AND k.attnum <> 0
				WHERE k.position <= i.indnkeyatts),
			'opposed', coalesce((i.indoption[0] & 1) <> (i.indoption[1] & 1), false),
			'unique', i.indisunique,
			'exclusionOperators', coalesce((SELECT json_agg(o.oprname ORDER BY e.position)
				FROM pg_catalog.pg_constraint k, unnest(k.conexclop) WITH ORDINALITY e(operator, position)
				JOIN pg_catalog.pg_operator o ON o.oid = e.operator
				WHERE k.conindid = i.indexrelid AND k.contype = 'x'), '[]'),
			'valid', i.indisvalid,
			'ready', i.indisready AND i.indislive,
			'immediate', i.indimmediate,
			'partial', i.indpred IS NOT NULL,
			-- The column exists since PostgreSQL 15.
			'nullsNotDistinct', coalesce((to_jsonb(i) ->> 'indnullsnotdistinct')::boolean, false),
			'nondeterministicCollation', EXISTS (SELECT FROM pg_catalog.pg_collation
				WHERE oid = ANY (i.indcollation::oid[]) AND NOT collisdeterministic),
			-- During a REINDEX, indexes other than the current one are temporarily invalid too.
			'beingBuilt', NOT i.indisvalid AND EXISTS (SELECT FROM builders b
				WHERE coalesce(nullif(b.index_relid, 0), i.indexrelid) = i.indexrelid OR b.command LIKE 'REINDEX%')
		) ORDER BY c.relname)
		FROM pg_catalog.pg_index i JOIN relation r ON i.indrelid = r.oid
		JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid JOIN pg_catalog.pg_am m ON m.oid = c.relam), '[]'),
	'triggers', coalesce((
		SELECT json_agg(t.tgname ORDER BY t.tgname) FROM pg_catalog.pg_trigger t JOIN relation r ON t.tgrelid = r.oid
		WHERE NOT t.tgisinternal AND t.tgenabled <> 'D'), '[]'),
	'noReplicaIdentity', coalesce((SELECT min(name) FROM unidentified), ''),
	'rules', coalesce((
		SELECT json_agg(w.rulename ORDER BY w.rulename) FROM pg_catalog.pg_rewrite w JOIN relation r ON w.ev_class = r.oid
		WHERE r.relkind IN ('r', 'p') AND w.ev_enabled <> 'D'), '[]'),
	-- ev_type 3: on INSERT, 4: on DELETE.
	'replacingRules', coalesce((
		SELECT json_agg(json_build_object('name', w.rulename, 'statement', CASE w.ev_type WHEN '3' THEN 'INSERT'
			ELSE 'DELETE' END) ORDER BY w.ev_type, w.rulename)
		FROM pg_catalog.pg_rewrite w JOIN relation r ON w.ev_class = r.oid
		WHERE r.relkind IN ('r', 'p') AND w.ev_type IN ('3', '4') AND w.is_instead AND w.ev_enabled IN ('O', 'A')), '[]'),
	'referencedBy', coalesce((
		SELECT json_agg(format('%I of %s', k.conname, k.conrelid::regclass) ORDER BY k.conname)
			FROM pg_catalog.pg_constraint k JOIN relation r ON k.confrelid = r.oid
		WHERE k.contype = 'f' AND k.conparentid = 0), '[]')
)
