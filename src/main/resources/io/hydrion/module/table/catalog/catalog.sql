-- The system catalogs and functions of the PostgreSQL port. Their names, columns and types are
-- those of PostgreSQL 15's manual: "System Catalogs" and "The Information Schema".
--
--   TABLE name (column [type], ...);    the default type is text
--   VIEW name AS query;
--   FUNCTION name, ... (type, ...) [SETOF] type [CALLED ON NULL] [AS expression];
--
-- The default schema is pg_catalog. A call uses the first function that accepts its arguments.
-- A function without an expression is in BuiltInFunctions. A set is computed as an array, and an
-- aggregate or a variadic function receives its values as one.

-- ---- What the server provides; see BaseTables

TABLE hydrion.session (user_name name, database name, now timestamptz);
TABLE hydrion.settings (name, setting);
TABLE hydrion.databases (oid oid, name name);
TABLE hydrion.keywords (word);
TABLE hydrion.catalogs (schema name, name name);
TABLE hydrion.types (oid oid, name name, sql_name, length int2, kind, element oid, array_type oid);
TABLE hydrion.relations (oid oid, name name, kind "char", definition, row_count int8, bytes int8,
  is_writable bool, width int2);
TABLE hydrion.columns (relation oid, number int2, name name, type oid, modifier int4,
  is_nullable bool, default_value);
-- The kind is p for a primary key, u for a unique constraint, and i for any other index.
TABLE hydrion.indexes (oid oid, name name, relation oid, table_name name, row_count int8,
  kind "char", numbers int2[]);

VIEW hydrion.index_columns AS SELECT i.oid, i.name, table_name, kind, place::int2 place,
    c.name column_name, type, modifier
  FROM hydrion.indexes i CROSS JOIN unnest(numbers) WITH ORDINALITY k(n, place)
    JOIN hydrion.columns c ON c.relation = i.relation AND c.number = n;

-- Drivers recognize a type by the names of its four conversion functions, such as int4recv.
VIEW hydrion.type_io AS SELECT *, CASE WHEN starts_with(name, '_') THEN 0 ELSE 4 * oid END io,
    CASE WHEN starts_with(name, '_') THEN 'array_'
      WHEN (kind = 'OPAQUE' AND name <> 'bytea') OR name = 'numeric' THEN name || '_'
      ELSE name END prefix
  FROM hydrion.types;

-- Everything that a regclass can name.
VIEW hydrion.classes AS
  SELECT (10000 + row_number() OVER ())::oid AS oid, schema, name FROM hydrion.catalogs
  UNION ALL SELECT oid, 'public', name FROM hydrion.relations
  UNION ALL SELECT oid, 'public', name FROM hydrion.indexes;

-- ---- pg_catalog. The client's user has the identifier 10, and appears to own everything.

VIEW pg_namespace AS SELECT oid::oid, nspname::name, 10::oid nspowner, NULL::text[] nspacl
  FROM (VALUES (11, 'pg_catalog'), (2200, 'public'), (13000, 'information_schema')) n(oid, nspname);

VIEW pg_class AS SELECT oid, name relname, 2200::oid relnamespace, 0::oid reltype, 0::oid reloftype,
    10::oid relowner, CASE kind WHEN 'r' THEN 2 WHEN 'i' THEN method ELSE 0 END::oid relam,
    0::oid relfilenode, 0::oid reltablespace, 0 relpages, row_count::float4 reltuples,
    0 relallvisible, 0::oid reltoastrelid,
    EXISTS (SELECT FROM hydrion.indexes WHERE relation = r.oid) relhasindex, false relisshared,
    'p'::"char" relpersistence, kind relkind, width::int2 relnatts, 0::int2 relchecks,
    false relhasrules, false relhastriggers, false relhassubclass, false relrowsecurity,
    false relforcerowsecurity, true relispopulated, 'd'::"char" relreplident, false relispartition,
    0::oid relrewrite, 0::oid relfrozenxid, 0::oid relminmxid,
    CASE WHEN NOT is_writable THEN ARRAY[format('%I=r/%I', user, user)] END relacl,
    NULL::text[] reloptions, NULL relpartbound
  FROM (SELECT oid, name, kind, row_count, width, is_writable, 0 method FROM hydrion.relations
    UNION ALL SELECT oid, name, 'i', row_count, cardinality(numbers), true,
      CASE kind WHEN 'i' THEN 405 ELSE 403 END FROM hydrion.indexes) r;

VIEW pg_attribute AS SELECT relation attrelid, name attname, type atttypid, -1 attstattarget,
    typlen attlen, number attnum, 0 attndims, -1 attcacheoff, modifier atttypmod, typbyval attbyval,
    typalign attalign, typstorage attstorage, ''::"char" attcompression, NOT is_nullable attnotnull,
    default_value IS NOT NULL atthasdef,
    false atthasmissing, ''::"char" attidentity, ''::"char" attgenerated,
    false attisdropped, true attislocal, 0 attinhcount, typcollation attcollation,
    NULL::text[] attacl, NULL::text[] attoptions, NULL::text[] attfdwoptions, NULL attmissingval
  FROM (SELECT * FROM hydrion.columns
      UNION ALL SELECT oid, place, column_name, type, modifier, true, NULL
        FROM hydrion.index_columns) c
    JOIN pg_type t ON t.oid = type;

VIEW pg_index AS SELECT oid indexrelid, relation indrelid, cardinality(numbers)::int2 indnatts,
    cardinality(numbers)::int2 indnkeyatts, kind <> 'i' indisunique, false indnullsnotdistinct,
    kind = 'p' indisprimary, false indisexclusion,
    true indimmediate, false indisclustered, true indisvalid, false indcheckxmin, true indisready,
    true indislive, false indisreplident, numbers::int2vector indkey,
    zeros::oidvector indcollation, zeros::oidvector indclass, zeros::int2vector indoption,
    NULL indexprs, NULL indpred
  FROM (SELECT *, ARRAY(SELECT 0 FROM unnest(numbers)) zeros FROM hydrion.indexes) i;

VIEW pg_constraint AS SELECT oid, name conname, 2200::oid connamespace, kind contype,
    false condeferrable, false condeferred, true convalidated, relation conrelid, 0::oid contypid,
    oid conindid, 0::oid conparentid, 0::oid confrelid, ' '::"char" confupdtype,
    ' '::"char" confdeltype, ' '::"char" confmatchtype, true conislocal, 0 coninhcount,
    true connoinherit, numbers conkey, NULL::int2[] confkey, NULL::oid[] conpfeqop,
    NULL::oid[] conppeqop, NULL::oid[] conffeqop, NULL::int2[] confdelsetcols,
    NULL::oid[] conexclop, NULL conbin
  FROM hydrion.indexes WHERE kind <> 'i';

VIEW pg_attrdef AS SELECT 0::oid oid, relation adrelid, number adnum,
    default_expression(default_value, type) adbin
  FROM hydrion.columns WHERE default_value IS NOT NULL;

VIEW pg_type AS SELECT oid, name typname, 11::oid typnamespace, 10::oid typowner, length typlen,
    length BETWEEN 1 AND 8 typbyval, CASE kind WHEN 'PSEUDO' THEN 'p' ELSE 'b' END::"char" typtype,
    CASE WHEN kind IN ('INTEGER', 'FLOAT') THEN 'N'
      WHEN name IN ('date', 'timestamp', 'timestamptz') THEN 'D'
      WHEN kind = 'OPAQUE' THEN 'U' ELSE left(kind, 1) END::"char" typcategory,
    false typispreferred, true typisdefined, ','::"char" typdelim, 0::oid typrelid,
    0::regproc typsubscript, element typelem, array_type typarray,
    (io + 1)::regproc typinput, (io + 2)::regproc typoutput, (io + 3)::regproc typreceive,
    (io + 4)::regproc typsend,
    0::regproc typmodin, 0::regproc typmodout, 0::regproc typanalyze, 'i'::"char" typalign,
    'p'::"char" typstorage, false typnotnull, 0::oid typbasetype, -1 typtypmod, 0 typndims,
    CASE kind WHEN 'STRING' THEN 100 ELSE 0 END::oid typcollation, NULL typdefaultbin,
    NULL typdefault, NULL::text[] typacl
  FROM hydrion.type_io;

VIEW pg_proc AS SELECT oid::oid, proname::name, 11::oid pronamespace, 10::oid proowner,
    12::oid prolang, 1::float4 procost, 0::float4 prorows, 0::oid provariadic, 'f'::"char" prokind,
    false prosecdef, false proleakproof, true proisstrict, false proretset, 's'::"char" provolatile,
    's'::"char" proparallel, 0::int2 pronargs, 0::int2 pronargdefaults, prorettype::oid,
    ''::oidvector proargtypes, NULL::oid[] proallargtypes, NULL::"char"[] proargmodes,
    NULL::text[] proargnames, NULL proargdefaults, proname prosrc, NULL probin, NULL prosqlbody,
    NULL::text[] proconfig, NULL::text[] proacl
  FROM (SELECT DISTINCT io + n, prefix || suffix, CASE n WHEN 2 THEN 2275 WHEN 4 THEN 17
      ELSE coalesce(nullif(io, 0) / 4, 2277) END
    FROM hydrion.type_io, unnest('{in,out,recv,send}'::text[]) WITH ORDINALITY f(suffix, n))
    p(oid, proname, prorettype);

VIEW pg_am AS SELECT oid::oid, amname::name, 0::regproc amhandler, amtype::"char"
  FROM (VALUES (2, 'heap', 't'), (403, 'btree', 'i'), (405, 'hash', 'i')) a(oid, amname, amtype);

VIEW pg_collation AS SELECT 100::oid oid, 'default'::name collname, 11::oid collnamespace,
  10::oid collowner, 'd'::"char" collprovider, true collisdeterministic, -1 collencoding,
  NULL collcollate, NULL collctype, NULL colliculocale, NULL collversion;

VIEW pg_database AS SELECT oid, name datname, 10::oid datdba, 6 encoding, 'c'::"char" datlocprovider,
    false datistemplate, true datallowconn, -1 datconnlimit, 0::oid datfrozenxid, 0::oid datminmxid,
    1663::oid dattablespace, 'C' datcollate, 'C.UTF-8' datctype, NULL daticulocale, NULL datcollversion,
    NULL::text[] datacl
  FROM hydrion.databases;

VIEW pg_tablespace AS SELECT 1663::oid oid, 'pg_default'::name spcname, 10::oid spcowner,
  NULL::text[] spcacl, NULL::text[] spcoptions;

VIEW pg_roles AS SELECT user rolname, false rolsuper, true rolinherit, false rolcreaterole,
  false rolcreatedb, true rolcanlogin, false rolreplication, -1 rolconnlimit,
  '********' rolpassword, NULL::timestamptz rolvaliduntil, false rolbypassrls,
  NULL::text[] rolconfig, 10::oid oid;

VIEW pg_user AS SELECT user usename, 10::oid usesysid, false usecreatedb, false usesuper,
  false userepl, false usebypassrls, '********' passwd, NULL::timestamptz valuntil,
  NULL::text[] useconfig;

VIEW pg_settings AS SELECT name, setting, NULL unit, NULL category,
    NULL short_desc, NULL extra_desc, 'user' context, 'string' vartype, 'default' source,
    NULL min_val, NULL max_val, NULL::text[] enumvals, setting boot_val, setting reset_val,
    NULL sourcefile, NULL::int4 sourceline, false pending_restart
  FROM (SELECT * FROM hydrion.settings WHERE name NOT IN ('database', 'pid')
    UNION ALL VALUES ('default_table_access_method', 'heap')) s;

VIEW pg_show_all_settings AS SELECT * FROM pg_settings;

VIEW pg_get_keywords AS SELECT word, 'R'::"char" catcode, 'reserved' catdesc FROM hydrion.keywords;

VIEW pg_tables AS SELECT current_schema schemaname, relname tablename, user tableowner,
    NULL::name tablespace, relhasindex hasindexes, false hasrules, false hastriggers,
    false rowsecurity
  FROM pg_class WHERE relkind = 'r';

VIEW pg_views AS SELECT current_schema schemaname, name viewname, user viewowner, definition
  FROM hydrion.relations WHERE kind = 'v';

VIEW pg_indexes AS SELECT current_schema schemaname, table_name tablename, name indexname,
    NULL::name tablespace, pg_get_indexdef(oid) indexdef
  FROM hydrion.indexes;

VIEW pg_stat_user_tables AS SELECT oid relid, current_schema schemaname, name relname,
    row_count n_live_tup
  FROM hydrion.relations WHERE kind = 'r';

VIEW pg_stat_all_tables AS SELECT * FROM pg_stat_user_tables;
VIEW pg_statio_user_tables AS SELECT relid, schemaname, relname FROM pg_stat_user_tables;
VIEW pg_statio_all_tables AS SELECT * FROM pg_statio_user_tables;

-- ---- information_schema

VIEW information_schema.schemata AS SELECT current_catalog catalog_name, nspname schema_name,
    user schema_owner, NULL default_character_set_catalog, NULL default_character_set_schema,
    NULL default_character_set_name, NULL sql_path
  FROM pg_namespace;

VIEW information_schema.tables AS SELECT current_catalog table_catalog, current_schema table_schema,
    name table_name, CASE kind WHEN 'r' THEN 'BASE TABLE' ELSE 'VIEW' END table_type,
    NULL self_referencing_column_name, NULL reference_generation, NULL user_defined_type_catalog,
    NULL user_defined_type_schema, NULL user_defined_type_name,
    yes_or_no(kind = 'r') is_insertable_into, 'NO' is_typed, NULL commit_action
  FROM hydrion.relations;

VIEW information_schema.views AS SELECT current_catalog table_catalog, current_schema table_schema,
    viewname table_name, definition view_definition, 'NONE' check_option, 'NO' is_updatable,
    'NO' is_insertable_into, 'NO' is_trigger_updatable, 'NO' is_trigger_deletable,
    'NO' is_trigger_insertable_into
  FROM pg_views;

VIEW information_schema.columns AS SELECT current_catalog table_catalog,
    current_schema table_schema, r.name table_name, c.name column_name,
    number::int4 ordinal_position, default_expression(default_value, type) column_default,
    yes_or_no(is_nullable) is_nullable,
    sql_name data_type, _pg_char_max_length(type, modifier) character_maximum_length,
    4 * _pg_char_max_length(type, modifier) character_octet_length,
    _pg_numeric_precision(type, modifier) numeric_precision,
    _pg_numeric_precision_radix(type, modifier) numeric_precision_radix,
    _pg_numeric_scale(type, modifier) numeric_scale,
    _pg_datetime_precision(type, modifier) datetime_precision, NULL interval_type,
    NULL::int4 interval_precision, NULL character_set_catalog, NULL character_set_schema,
    NULL character_set_name, NULL collation_catalog, NULL collation_schema, NULL collation_name,
    NULL domain_catalog, NULL domain_schema, NULL domain_name, current_catalog udt_catalog,
    'pg_catalog' udt_schema, t.name udt_name, NULL scope_catalog, NULL scope_schema,
    NULL scope_name, NULL::int4 maximum_cardinality, number::text dtd_identifier,
    'NO' is_self_referencing, 'NO' is_identity, NULL identity_generation, NULL identity_start,
    NULL identity_increment, NULL identity_maximum, NULL identity_minimum, 'NO' identity_cycle,
    'NEVER' is_generated, NULL generation_expression, yes_or_no(r.kind = 'r') is_updatable
  FROM hydrion.columns c JOIN hydrion.relations r ON r.oid = relation
    JOIN hydrion.types t ON t.oid = type;

VIEW information_schema.table_constraints AS SELECT current_catalog constraint_catalog,
    current_schema constraint_schema, name constraint_name, current_catalog table_catalog,
    current_schema table_schema, table_name, key_words(kind) constraint_type, 'NO' is_deferrable,
    'NO' initially_deferred, 'YES' enforced, CASE kind WHEN 'u' THEN 'YES' END nulls_distinct
  FROM hydrion.indexes WHERE kind <> 'i';

VIEW information_schema.key_column_usage AS SELECT current_catalog constraint_catalog,
    current_schema constraint_schema, name constraint_name, current_catalog table_catalog,
    current_schema table_schema, table_name, column_name, place::int4 ordinal_position,
    NULL::int4 position_in_unique_constraint
  FROM hydrion.index_columns WHERE kind <> 'i';

VIEW information_schema.constraint_column_usage AS SELECT table_catalog, table_schema, table_name,
    column_name, constraint_catalog, constraint_schema, constraint_name
  FROM information_schema.key_column_usage;

VIEW information_schema.table_privileges AS SELECT user grantor, user grantee,
    current_catalog table_catalog, current_schema table_schema, name table_name, privilege_type,
    'NO' is_grantable, 'NO' with_hierarchy
  FROM hydrion.relations, unnest('{SELECT,INSERT,UPDATE,DELETE,TRUNCATE}'::text[]) privilege_type
  WHERE is_writable OR privilege_type = 'SELECT';

VIEW information_schema.role_table_grants AS SELECT * FROM information_schema.table_privileges;

VIEW information_schema.character_sets AS SELECT 'UTF8' character_set_name,
  'UCS' character_repertoire, 'UTF8' form_of_use;

FUNCTION yes_or_no(bool) text AS CASE WHEN $1 THEN 'YES' ELSE 'NO' END;
FUNCTION _pg_char_max_length(oid, int4) int4 AS CASE WHEN $1 = 1042 THEN nullif($2, -1) - 4 END;
FUNCTION _pg_datetime_precision(oid, int4) int4 AS
  CASE WHEN $1 = 1082 THEN 0 WHEN $1 IN (1114, 1184) THEN 6 END;
FUNCTION _pg_numeric_precision(oid, int4) int4 AS CASE $1 WHEN 21 THEN 16 WHEN 23 THEN 32 WHEN 20 THEN 64
  WHEN 700 THEN 24 WHEN 701 THEN 53 WHEN 1700 THEN (nullif($2, -1) - 4) >> 16 END;
FUNCTION _pg_numeric_precision_radix(oid, int4) int4 AS
  CASE WHEN $1 IN (20, 21, 23, 700, 701) THEN 2 WHEN $1 = 1700 THEN 10 END;
FUNCTION _pg_numeric_scale(oid, int4) int4 AS
  CASE WHEN $1 IN (20, 21, 23) THEN 0 WHEN $1 = 1700 THEN (nullif($2, -1) - 4) & 65535 END;

-- The only records are these pairs of an element x and its position n. They are kept as text.
FUNCTION _pg_expandarray(int4[]) SETOF text AS
  ARRAY(SELECT format('(%s,%s)', x, n) FROM unnest($1) WITH ORDINALITY e(x, n));
FUNCTION ".x"(text) int4 AS split_part(btrim($1, '()'), ',', 1);
FUNCTION ".n"(text) int4 AS split_part(btrim($1, '()'), ',', 2);

-- ---- The session

FUNCTION version() text AS 'PostgreSQL ' || current_setting('server_version') || ' (Hydrion)';
FUNCTION user, current_user, session_user, current_role() name AS
  (SELECT user_name FROM hydrion.session);
FUNCTION current_database, current_catalog() name AS (SELECT database FROM hydrion.session);
FUNCTION pg_advisory_unlock_all() text AS '';
FUNCTION pg_backend_pid() int4 AS (SELECT setting FROM hydrion.settings WHERE name = 'pid');
FUNCTION current_schema() name AS 'public';
FUNCTION current_schemas(bool) name[] AS CASE WHEN $1 THEN '{pg_catalog,public}' ELSE '{public}' END;
FUNCTION current_setting(text) text AS current_setting($1, false);
FUNCTION current_setting(text, bool) text AS coalesce(
  (SELECT setting FROM pg_settings WHERE lower(name) = lower($1)),
  CASE WHEN NOT $2 THEN raise('undefined_object', 'there is no setting ' || $1) END);
FUNCTION set_config(text, text, bool) text AS CASE current_setting($1) WHEN $2 THEN $2
  ELSE raise('a query cannot change a setting: use SET') END;
FUNCTION pg_client_encoding, getdatabaseencoding() name AS 'UTF8';
FUNCTION pg_encoding_to_char(int4) name AS CASE $1 WHEN 6 THEN 'UTF8' ELSE '' END;
FUNCTION pg_is_in_recovery() bool AS current_setting('in_hot_standby');
FUNCTION now, current_timestamp() timestamptz AS (SELECT now FROM hydrion.session);
FUNCTION pg_my_temp_schema() oid AS 0;
FUNCTION pg_is_other_temp_schema(oid) bool AS false;

-- ---- Privileges. The catalogs list only what the user may read, and know no other user.

FUNCTION is_self(any) bool AS $1::text IN (user, '10') OR raise('other users are not visible')::bool;
FUNCTION has_table_privilege, has_any_column_privilege(regclass, text) bool AS $2 ~* 'select'
  OR (SELECT is_writable AND $2 ~* 'insert|update|delete|truncate'
    FROM hydrion.relations WHERE oid = $1);
FUNCTION has_table_privilege, has_any_column_privilege(any, regclass, text) bool AS
  is_self($1) AND has_table_privilege($2, $3);
FUNCTION has_column_privilege(regclass, any, text) bool AS has_table_privilege($1, $3);
FUNCTION has_column_privilege(any, regclass, any, text) bool AS has_table_privilege($1, $2, $4);
FUNCTION has_schema_privilege(regnamespace, text) bool AS $1 = 2200 OR $2 ~* 'usage';
FUNCTION has_schema_privilege(any, regnamespace, text) bool AS
  is_self($1) AND has_schema_privilege($2, $3);
FUNCTION has_database_privilege(any, text) bool AS $2 ~* 'connect'
  AND EXISTS (SELECT FROM hydrion.databases WHERE $1::text IN (name, oid::text));
FUNCTION has_database_privilege(any, any, text) bool AS
  is_self($1) AND has_database_privilege($2, $3);
FUNCTION pg_has_role(any, text) bool AS $1::text IN (user, '10');
FUNCTION pg_has_role(any, any, text) bool AS is_self($1) AND pg_has_role($2, $3);
FUNCTION pg_table_is_visible, pg_type_is_visible, pg_function_is_visible, pg_collation_is_visible,
  pg_opclass_is_visible, pg_statistics_obj_is_visible(oid) bool AS true;

-- ---- Names and identifiers. Casts call to_TYPE and TYPEout.

FUNCTION to_regclass(text) regclass AS (SELECT oid FROM parse_ident($1) parts, hydrion.classes
  WHERE name = parts[cardinality(parts)]
    AND coalesce(schema = parts[cardinality(parts) - 1], schema IN ('pg_catalog', 'public')) LIMIT 1);
FUNCTION regclassout(oid) text AS
  coalesce((SELECT quote_ident(name) FROM hydrion.classes WHERE oid = $1), $1::text);
FUNCTION to_regtype(text) regtype AS (SELECT oid FROM hydrion.types,
    regexp_replace(regexp_replace(lower($1), '^char($|\W)', 'character\1'),
      '^"?pg_catalog"?\.|"|\(.*\)', '', 'g') wanted
  WHERE regexp_replace(wanted, '^int($|\W)', 'integer\1') IN (name, sql_name)
    OR name = '_' || replace(wanted, '[]', '') AND wanted LIKE '%[]');
FUNCTION regtypeout(oid) text AS format_type($1, NULL);
FUNCTION to_regnamespace(text) regnamespace AS
  (SELECT oid FROM pg_namespace WHERE nspname = parse_ident($1)[1]);
FUNCTION regnamespaceout(oid) text AS (SELECT nspname FROM pg_namespace WHERE oid = $1);
FUNCTION to_regproc(text) regproc AS
  (SELECT oid FROM pg_proc WHERE proname = replace($1, 'pg_catalog.', ''));
FUNCTION regprocout, regprocedureout(oid) text AS
  coalesce((SELECT proname FROM pg_proc WHERE oid = $1), '-');
FUNCTION to_regrole(text) regrole AS CASE parse_ident($1)[1] WHEN user THEN 10 END;
FUNCTION regroleout, pg_get_userbyid(oid) name AS CASE $1 WHEN 10 THEN user END;
FUNCTION int2vectorout, oidvectorout(anyarray) text AS array_to_string($1, ' ');
FUNCTION pg_typeof(any) regtype CALLED ON NULL;
FUNCTION parse_ident(text) text[];
FUNCTION quote_ident(text) text;
FUNCTION quote_literal(any) text AS format('%L', $1);

-- ---- Definitions and sizes

FUNCTION format_type(oid, int4) text CALLED ON NULL AS CASE WHEN $1 = 0 THEN '-'
  WHEN $1 = 1700 AND $2 >= 4
    THEN format('numeric(%s,%s)', _pg_numeric_precision($1, $2), _pg_numeric_scale($1, $2))
  WHEN $1 IN (1042, 1043) AND $2 >= 4
    THEN (SELECT format('%s(%s)', sql_name, $2 - 4) FROM hydrion.types WHERE oid = $1)
  WHEN $1 > 0 THEN coalesce((SELECT sql_name FROM hydrion.types WHERE oid = $1), '???') END;
FUNCTION pg_get_viewdef(regclass) text AS (SELECT definition FROM hydrion.relations WHERE oid = $1);
FUNCTION pg_get_viewdef(regclass, any) text AS pg_get_viewdef($1);
FUNCTION pg_get_indexdef(oid) text AS pg_get_indexdef($1, 0, false);
FUNCTION pg_get_indexdef(oid, int4, bool) text AS CASE $2
  WHEN 0 THEN (SELECT format(CASE kind WHEN 'i' THEN 'CREATE INDEX %I ON public.%I USING hash (%s)'
      ELSE 'CREATE UNIQUE INDEX %I ON public.%I USING btree (%s)' END,
      name, table_name, index_column_list(oid))
    FROM hydrion.indexes WHERE oid = $1)
  ELSE coalesce(
    (SELECT quote_ident(column_name) FROM hydrion.index_columns WHERE oid = $1 AND place = $2), '') END;
FUNCTION pg_get_constraintdef(oid) text AS
  (SELECT format('%s (%s)', key_words(kind), index_column_list(oid))
    FROM hydrion.indexes WHERE oid = $1 AND kind <> 'i');
FUNCTION pg_get_constraintdef(oid, bool) text AS pg_get_constraintdef($1);
FUNCTION index_column_list(oid) text AS array_to_string(
  ARRAY(SELECT quote_ident(column_name) FROM hydrion.index_columns WHERE oid = $1 ORDER BY place), ', ');
FUNCTION key_words("char") text AS CASE $1 WHEN 'p' THEN 'PRIMARY KEY' ELSE 'UNIQUE' END;
FUNCTION default_expression(text, oid) text AS CASE WHEN $2 = 16 THEN $1::bool::text
  WHEN $2 IN (20, 23, 700, 701, 1700) AND $1 ~ '^[0-9.]+$' THEN $1
  ELSE format('%L::%s', $1, format_type($2, NULL)) END;
FUNCTION pg_get_expr(any, any) text AS $1::text;
FUNCTION pg_get_expr(text, oid, bool) text AS $1;
FUNCTION pg_table_size, pg_relation_size, pg_total_relation_size(regclass) int8 AS
  (SELECT bytes FROM hydrion.relations WHERE oid = $1);
FUNCTION pg_indexes_size(regclass) int8 AS 0;
FUNCTION pg_database_size(any) int8 AS (SELECT sum(bytes) FROM hydrion.relations, pg_database d
  WHERE datname = current_catalog AND $1::text IN (datname, d.oid::text));
FUNCTION pg_size_pretty(int8) text AS CASE WHEN $1 < 10240 THEN $1 || ' bytes'
  WHEN $1 >> 10 < 10240 THEN (($1 >> 9) + 1) / 2 || ' kB'
  WHEN $1 >> 20 < 10240 THEN (($1 >> 19) + 1) / 2 || ' MB' ELSE (($1 >> 29) + 1) / 2 || ' GB' END;
FUNCTION pg_size_pretty(numeric) text AS CASE WHEN $1 <> $1::int8
  THEN raise('pg_size_pretty() takes a whole number') ELSE pg_size_pretty($1::int8) END;

-- These describe things that Hydrion lacks. PostgreSQL also answers NULL for a missing object.
FUNCTION obj_description, pg_get_triggerdef, pg_get_ruledef,
  pg_get_partkeydef, pg_get_partition_constraintdef, pg_get_statisticsobjdef,
  pg_get_statisticsobjdef_columns, pg_get_functiondef, pg_get_function_result,
  pg_get_function_arguments, pg_get_function_identity_arguments, pg_get_function_sqlbody,
  pg_tablespace_location(oid) text AS NULL;
FUNCTION obj_description, shobj_description, col_description, pg_get_triggerdef, pg_get_ruledef,
  pg_get_serial_sequence(any, any) text AS NULL;
FUNCTION pg_stat_get_numscans(oid) int8 AS NULL;
FUNCTION pg_partition_ancestors(regclass) SETOF regclass AS NULL;
FUNCTION pg_relation_is_publishable(regclass) bool AS false;

-- Tools call this only for the rows of catalogs that are empty here.
FUNCTION json_build_object(text[]) json AS raise('json_build_object() is not supported');
FUNCTION raise(text) text AS raise('feature_not_supported', $1);
FUNCTION raise(text, text) text;

-- ---- Comparisons and numbers

FUNCTION "=", "<>", "<", "<=", ">", ">="(anyelement, anyelement) bool;
FUNCTION "IS"(anyelement, anyelement) bool CALLED ON NULL;
FUNCTION "NOT"(bool) bool;
FUNCTION nullif(anyelement, anyelement) anyelement CALLED ON NULL AS
  CASE WHEN $1 = $2 THEN NULL ELSE $1 END;
FUNCTION "+", "-", "*", "/", "%", "&", "|", "<<", ">>"(anyelement, anyelement) anyelement;
FUNCTION abs(anyelement) anyelement AS greatest($1, -$1);
FUNCTION round(anyelement) numeric AS $1::int8;
FUNCTION round(numeric, int4) numeric;

-- Casts to varchar(n) and numeric(p, s) call these.
FUNCTION apply_modifiers(text, int4) text AS left($1, $2);
FUNCTION apply_modifiers(numeric, int4, int4) numeric AS round($1, $3);
FUNCTION apply_char_length(text, int4) text AS CASE WHEN length($1) < $2 OR left($1, $2) LIKE '% '
  THEN raise('a CHAR(n) cannot be padded with spaces: use VARCHAR(n)') ELSE left($1, $2) END;

-- ---- Aggregates

FUNCTION count(anyarray) int8;
FUNCTION sum(int8[]) int8;
FUNCTION sum(anyarray) anyelement;
FUNCTION avg(numeric[]) numeric AS (SELECT sum(x) / count(x) FROM unnest($1) x);
FUNCTION min, least, bool_and(anyarray) anyelement AS (SELECT unnest($1) ORDER BY 1 LIMIT 1);
FUNCTION max, greatest, bool_or(anyarray) anyelement AS
  (SELECT unnest($1) ORDER BY 1 DESC NULLS LAST LIMIT 1);
FUNCTION array_agg(anyarray) anyarray AS nullif($1, '{}');
FUNCTION string_agg(text[], text) text AS array_to_string(nullif(array_remove($1, NULL), '{}'), $2);

-- ---- Strings

FUNCTION "||"(anynonarray, anynonarray) text AS concat($1::text, $2::text);
FUNCTION concat(text[]) text AS array_to_string($1, '');
FUNCTION concat_ws(text[]) text AS
  array_to_string(ARRAY(SELECT unnest($1) OFFSET 1), $1[1]);
FUNCTION format(text[]) text;
FUNCTION lower, upper, ltrim, rtrim, btrim(text) text;
FUNCTION ltrim, rtrim, btrim, like_escape(text, text) text;
FUNCTION length(text) int4;
FUNCTION char_length, character_length(text) int4 AS length($1);
FUNCTION substring(text, text) text AS CASE WHEN $1 ~ $2
  THEN regexp_extract($1, $2, ($2 ~ '(^|[^\\])\([^?]')::int4) END;
FUNCTION left, right, substring(text, int4) text;
FUNCTION substring(text, int4, int4) text;
FUNCTION substr(text, int4) text AS substring($1, $2);
FUNCTION substr(text, int4, int4) text AS substring($1, $2, $3);
FUNCTION strpos(text, text) int4;
FUNCTION position(text, text) int4 AS strpos($1, $2);
FUNCTION replace, regexp_replace(text, text, text) text;
FUNCTION regexp_replace(text, text, text, text) text;
FUNCTION split_part, regexp_extract(text, text, int4) text;
FUNCTION starts_with, like(text, text) bool;
FUNCTION regexp_like(text, text, text) bool;
FUNCTION "~"(text, text) bool AS regexp_like($1, $2, 's');
FUNCTION "~*"(text, text) bool AS regexp_like($1, $2, 'si');
FUNCTION "~~"(text, text) bool AS like($1, $2);
FUNCTION "~~*"(text, text) bool AS like(lower($1), lower($2));
FUNCTION "!~"(text, text) bool AS NOT $1 ~ $2;
FUNCTION "!~*"(text, text) bool AS NOT $1 ~* $2;
FUNCTION "!~~"(text, text) bool AS NOT $1 ~~ $2;
FUNCTION "!~~*"(text, text) bool AS NOT $1 ~~* $2;

-- ---- Arrays, which have one dimension

FUNCTION "[]"(anyarray, int4) anyelement;
FUNCTION cardinality(anyarray) int4;
FUNCTION array_length(anyarray, int4) int4 AS CASE $2 WHEN 1 THEN nullif(cardinality($1), 0) END;
FUNCTION array_lower(anyarray, int4) int4 AS
  CASE WHEN array_length($1, $2) > 0 THEN $1[0] IS NULL END;
FUNCTION array_upper(anyarray, int4) int4 AS array_lower($1, $2) + cardinality($1) - 1;
FUNCTION unnest(anyarray) SETOF anyelement AS $1;
FUNCTION generate_series(int4, int4) SETOF int4;
FUNCTION generate_subscripts(anyarray, int4) SETOF int4 AS
  ARRAY(SELECT generate_series(array_lower($1, $2), array_upper($1, $2)));
FUNCTION array_position(anyarray, anyelement) int4 AS
  (SELECT i FROM generate_subscripts($1, 1) i WHERE $1[i] = $2 LIMIT 1);
FUNCTION array_remove(anyarray, anyelement) anyarray CALLED ON NULL AS
  CASE WHEN $1 IS NOT NULL THEN ARRAY(SELECT x FROM unnest($1) x WHERE x IS DISTINCT FROM $2) END;
FUNCTION "||", array_cat(anyarray, anyarray) anyarray CALLED ON NULL AS
  CASE WHEN coalesce($1, $2) IS NOT NULL THEN ARRAY(SELECT unnest($1) UNION ALL SELECT unnest($2)) END;
FUNCTION "||", array_append(anyarray, anyelement) anyarray CALLED ON NULL AS $1 || ARRAY[$2];
FUNCTION "@>"(anyarray, anyarray) bool AS
  NOT EXISTS (SELECT FROM unnest($2) x WHERE (x = ANY ($1)) IS NOT TRUE);
FUNCTION "<@"(anyarray, anyarray) bool AS $2 @> $1;
FUNCTION "&&"(anyarray, anyarray) bool AS EXISTS (SELECT FROM unnest($2) x WHERE x = ANY ($1));
FUNCTION string_to_array(text, text) text[];
FUNCTION array_to_string(text[], text) text;
FUNCTION array_to_string(anyarray, text) text AS array_to_string($1::text[], $2);

-- ---- The catalogs of things that Hydrion lacks, which are empty

TABLE pg_aggregate (aggfnoid regproc, aggkind, aggnumdirectargs int2, aggtransfn regproc,
  aggfinalfn regproc, aggcombinefn regproc, aggserialfn regproc, aggdeserialfn regproc,
  aggmtransfn regproc, aggminvtransfn regproc, aggmfinalfn regproc, aggfinalextra bool,
  aggmfinalextra bool, aggfinalmodify, aggmfinalmodify, aggsortop oid, aggtranstype oid,
  aggtransspace int4, aggmtranstype oid, aggmtransspace int4, agginitval, aggminitval);
TABLE pg_auth_members (roleid oid, member oid, grantor oid, admin_option bool);
TABLE pg_available_extensions (name, default_version, installed_version, comment);
TABLE pg_db_role_setting (setdatabase oid, setrole oid, setconfig text[]);
TABLE pg_default_acl (oid oid, defaclrole oid, defaclnamespace oid, defaclobjtype,
  defaclacl text[]);
TABLE pg_depend (classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid,
  refobjsubid int4, deptype);
TABLE pg_description (objoid oid, classoid oid, objsubid int4, description);
TABLE pg_enum (oid oid, enumtypid oid, enumsortorder float4, enumlabel);
TABLE pg_event_trigger (oid oid, evtname, evtevent, evtowner oid, evtfoid oid, evtenabled,
  evttags text[]);
TABLE pg_extension (oid oid, extname, extowner oid, extnamespace oid, extrelocatable bool,
  extversion, extconfig oid[], extcondition text[]);
TABLE pg_foreign_data_wrapper (oid oid, fdwname, fdwowner oid, fdwhandler oid, fdwvalidator oid,
  fdwacl text[], fdwoptions text[]);
TABLE pg_foreign_server (oid oid, srvname, srvowner oid, srvfdw oid, srvtype, srvversion,
  srvacl text[], srvoptions text[]);
TABLE pg_foreign_table (ftrelid oid, ftserver oid, ftoptions text[]);
TABLE pg_inherits (inhrelid oid, inhparent oid, inhseqno int4, inhdetachpending bool);
TABLE pg_language (oid oid, lanname, lanowner oid, lanispl bool, lanpltrusted bool,
  lanplcallfoid oid, laninline oid, lanvalidator oid, lanacl text[]);
TABLE pg_matviews (schemaname, matviewname, matviewowner, tablespace, hasindexes bool,
  ispopulated bool, definition);
TABLE pg_opclass (oid oid, opcmethod oid, opcname, opcnamespace oid, opcowner oid, opcfamily oid,
  opcintype oid, opcdefault bool, opckeytype oid);
TABLE pg_partitioned_table (partrelid oid, partstrat, partnatts int2, partdefid oid,
  partattrs int2vector, partclass oidvector, partcollation oidvector, partexprs);
TABLE pg_policies (schemaname, tablename, policyname, permissive, roles text[], cmd, qual,
  with_check);
TABLE pg_policy (oid oid, polname, polrelid oid, polcmd, polpermissive bool, polroles oid[],
  polqual, polwithcheck);
TABLE pg_publication (oid oid, pubname, pubowner oid, puballtables bool, pubinsert bool,
  pubupdate bool, pubdelete bool, pubtruncate bool, pubviaroot bool);
TABLE pg_publication_namespace (oid oid, pnpubid oid, pnnspid oid);
TABLE pg_publication_rel (oid oid, prpubid oid, prrelid oid, prqual, prattrs int2vector);
TABLE pg_range (rngtypid oid, rngsubtype oid, rngmultitypid oid, rngcollation oid, rngsubopc oid,
  rngcanonical regproc, rngsubdiff regproc);
TABLE pg_replication_slots (slot_name, plugin, slot_type, database, active bool);
TABLE pg_rewrite (oid oid, rulename, ev_class oid, ev_type, ev_enabled, is_instead bool, ev_qual,
  ev_action);
TABLE pg_seclabel (objoid oid, classoid oid, objsubid int4, provider, label);
TABLE pg_sequence (seqrelid oid, seqtypid oid, seqstart int8, seqincrement int8, seqmax int8,
  seqmin int8, seqcache int8, seqcycle bool);
TABLE pg_sequences (schemaname, sequencename, sequenceowner, data_type regtype, start_value int8,
  min_value int8, max_value int8, increment_by int8, cycle bool, cache_size int8, last_value int8);
TABLE pg_shdescription (objoid oid, classoid oid, description);
TABLE pg_statistic_ext (oid oid, stxrelid oid, stxname, stxnamespace oid, stxowner oid,
  stxstattarget int4, stxkeys int2vector, stxkind text[], stxexprs);
TABLE pg_trigger (oid oid, tgrelid oid, tgparentid oid, tgname, tgfoid oid, tgtype int2, tgenabled,
  tgisinternal bool, tgconstrrelid oid, tgconstrindid oid, tgconstraint oid, tgdeferrable bool,
  tginitdeferred bool, tgnargs int2, tgattr int2vector, tgargs bytea, tgqual, tgoldtable,
  tgnewtable);
TABLE information_schema.check_constraints (constraint_catalog, constraint_schema, constraint_name,
  check_clause);
TABLE information_schema.parameters (specific_catalog, specific_schema, specific_name,
  ordinal_position int4, parameter_mode, parameter_name, data_type, character_maximum_length int4,
  udt_name, parameter_default);
TABLE information_schema.referential_constraints (constraint_catalog, constraint_schema,
  constraint_name, unique_constraint_catalog, unique_constraint_schema, unique_constraint_name,
  match_option, update_rule, delete_rule);
TABLE information_schema.routines (specific_catalog, specific_schema, specific_name,
  routine_catalog, routine_schema, routine_name, routine_type, udt_name, data_type,
  character_maximum_length int4, type_udt_catalog, type_udt_schema, type_udt_name, routine_body,
  routine_definition, external_name, external_language, parameter_style, is_deterministic,
  security_type);
TABLE information_schema.sequences (sequence_catalog, sequence_schema, sequence_name, data_type,
  numeric_precision int4, numeric_precision_radix int4, numeric_scale int4, start_value,
  minimum_value, maximum_value, increment, cycle_option);
TABLE information_schema.triggers (trigger_catalog, trigger_schema, trigger_name,
  event_manipulation, event_object_catalog, event_object_schema, event_object_table,
  action_order int4, action_condition, action_statement, action_orientation, action_timing,
  action_reference_old_table, action_reference_new_table, action_reference_old_row,
  action_reference_new_row, created timestamptz);
