-- One statement a line. A query must have PostgreSQL's names and values, unless it is marked as refused.
DROP TABLE IF EXISTS t
CREATE TABLE t (Id INT, n BIGINT, r REAL, f FLOAT8, p NUMERIC(9,2), s TEXT, day DATE, ts TIMESTAMP, tz TIMESTAMPTZ, b BYTEA)
INSERT INTO t VALUES (1, 7, 0.1, 2.5, 0.30, 'a_b', '2026-01-01', '2026-03-29 02:30', '2026-10-25 00:30Z', '\x41'), (2, 400, 0.2, -0.5, 1.25, 'a%ß', '2026-01-31', '2026-10-25 02:30:00.5+05', '2026-10-25 01:30Z', 'x')
INSERT INTO t VALUES (4, 598, NULL, 1e20, -2.50, 'grün', DATE '2018-11-04', TIMESTAMPTZ '2026-03-28 12:00Z', '2026-03-28 12:00', NULL)
UPDATE t SET tz = tz + INTERVAL '1 day', ts = tz WHERE id = 4
SELECT * FROM t

-- Numbers
SELECT n / 300 * 300, count(*) FROM t GROUP BY 1
SELECT 7 / 2, -7 / 2, -7 % 2, 7.0 / 2, 7 / 2::float8, 7::numeric / 2, 7e0 / 2, NULL::int / 0, floor(7) / 2, round(7, 0) / 2
SELECT 7 / 2, -7 % 2, 7.0 / 2, 2.5::int, (-2.5)::int, 2.5::float8::int, round(2.5), 1e20::float8::text, ' on '::bool, 'ｚ' < '😁', current_schema
SELECT sum(id) / count(*), sum(n) / 2, avg(id), round(avg(id), 2)::text, stddev(id), sum(id * 2) / 4, max(n) / 4 FROM t
SELECT round(avg(id)), avg(id)::int, round(coalesce(avg(id), 0)), round(avg(id) + 1) FROM t WHERE id <> 2
SELECT sum(x) / count(*) FROM generate_series(1, 10) x
SELECT floor(p / 0.1), round(p / 0.5), round(f), round(p), round(p, 3)::text, f::text, r::text, r::numeric::text, trunc(p / 3, 2) FROM t
SELECT r = 0.1, r = '0.1', r > 0.1, r IN (0.1), (r + r * r)::text, (r * 2)::text, (-r)::text, coalesce(r, 0)::text FROM t
SELECT id FROM t WHERE r = 0.1
SELECT id FROM t WHERE r IN (0.1, 0.3)
SELECT 0.12345::decimal, 1::float8::text, 1e15::float8::text, 1e-5::float8::text, 1e3::text, (0.1::float8 + 0.2)::numeric::text
SELECT CASE WHEN id <> 1 THEN 10 / (id - 1) END FROM t WHERE id = 1 OR 10 / (id - 1) > 0
SELECT 1 / 0 -- refused
SELECT acos(1.0000001::float8) -- refused
SELECT asin(-2::float8) -- refused
SELECT asin(1::float8), acos(-1::float8), acos('NaN'::float8)
SELECT current_user IS NULL, 0.1 + 0.2 = 0.3, 1.1 * 3 = 3.3, 0.3 - 0.1 = 0.2, 0.3 / 0.1 = 3, round(1.005, 2) = 1.01, 0.1::float8 + 0.2 = 0.3
SELECT current_user IS NULL, format('%s %L', true, false)
SELECT (SELECT count(n.oid)) FROM pg_namespace n -- refused
SELECT (SELECT count(*) FILTER (WHERE n.oid > 0) FROM pg_class) FROM pg_namespace n -- refused
SELECT (SELECT max(n.nspname || x) FROM generate_series(1, 2) x) FROM pg_namespace n WHERE nspname = 'public'
SELECT f / 0 FROM t -- refused
SELECT n % (id - 1) FROM t -- refused
SELECT sqrt(-1) -- refused
SELECT ln(0) -- refused
SELECT '1.7'::int -- refused
SELECT nullif(id, 1.0) / 4, nullif(id, 2.5::float8) / 4, nullif(id, n) / 4, nullif(p, f)::text, CASE WHEN id = 1.0 THEN NULL ELSE id END / 4 FROM t
SELECT nullif(id, 1.0) / 4, count(*), 7 / nullif(sum(id), 0.0) FROM t GROUP BY nullif(id, 1.0)
SELECT id / 2., id / '2', '7' / id, p * '0.125', r + '0.1', f / '2', coalesce(p, '0.125'), CASE WHEN id = 1 THEN p ELSE '1.234' END FROM t
SELECT sum(r)::text, sum(r * id)::text, max(greatest(r, 0.15))::text, trunc(0.29 / 1, 2), ' 1.50 '::numeric::text FROM t
SELECT (sum(r) OVER (ORDER BY id))::text FROM t
CREATE VIEW sums AS SELECT sum(n) AS total, max(extract(year FROM day)) AS latest, sum(id) AS ids FROM t
CREATE TABLE saved AS SELECT round(id, 0) AS whole, extract(year FROM day) AS y FROM t
SELECT total / 7, latest / 100, ids / 2, whole / 3, y / 100 FROM sums, saved
DROP VIEW sums
DROP TABLE saved
SELECT 1 UNION SELECT '01' -- refused
SELECT id / 2 FROM t JOIN (SELECT 1.0 AS id) one USING (id) -- refused

-- Exact decimals
CREATE TABLE d (price NUMERIC(9,2), a NUMERIC(9,0), b NUMERIC(9,0), x BIGINT, s SMALLINT, n NUMERIC, w NUMERIC(38,2), f FLOAT8)
INSERT INTO d VALUES (4.35, 23, 40, 9223372036854775807, 32767, 1.50, 123456789012345678901234567890123456.785, '-0'), (4.35, 1, 3, 9007199254740993, -32768, 1.5, -0.005, '-0'), (NULL, 1, 8, 1, 1, 'NaN', 1e30, NULL)
SELECT * FROM d
SELECT floor(avg(price) * 100), max(round(a / b * 100)), sum(x), sum(x) / 2, avg(x), sum(w), sum(n), count(DISTINCT n), count(DISTINCT (n, 1)) FROM d
SELECT min(f)::text, max(f)::text, sum(f)::text, avg(f)::text, (percentile_disc(0.5) WITHIN GROUP (ORDER BY f))::text FROM d
SELECT f::text, count(*) FROM d GROUP BY f
SELECT price * 1.0, price + 0.000, 1.00 * a, x * 1.5, x > 0.5, x + 99999999999999999999, CASE WHEN a > 1 THEN price ELSE 0 END, coalesce(price, 1.5000), greatest(price, 10) FROM d
SELECT v, v / 3 FROM (VALUES (1), (1.5), (2.250)) t (v) UNION ALL SELECT 0.10, 7
SELECT 1e-30, 1.50e1, 0.1234567890123456789012345678901234567890, 1 / 3.0, 1e40 / 7, 2.5::numeric(40,30), power(1.1, 2), sqrt(2.0), exp(1.0), ln(10.0), log(2, 8), log(100.0), power(0.0, 0), power(-2.0, 3)
SELECT n + 1, n / 'Infinity'::numeric, 'Infinity'::numeric - n, n % '-Infinity'::numeric, round(n), sign(n), n > 1e100, n::float8, n = 1.500, n IN (1.5, 7), n = ANY('{1.5000}') FROM d
SELECT 0.1::real = ANY (ARRAY[0.1, 2.5]), 0.1::real IN (0.1, 2.5), 0.1::real = ANY (ARRAY[0.1::real, 2.5]), 0.1::real <> ALL (ARRAY[0.1, 2.5])
SELECT id, r = ANY (ARRAY[0.1, 2.5]), p = ANY (ARRAY[0.3, 1.25]), r IN (1e-1, 2) FROM t
SELECT s + 1, s / 2::smallint, -(s / 2), s::int2 % 7::int2, sum(s) OVER () FROM d
SELECT extract(epoch FROM ts), extract(epoch FROM day), extract(second FROM ts), floor(extract(epoch FROM ts) / 300) * 300, round(extract(year FROM day), 1) FROM t
SELECT DATE '2026-01-01' + sum(n) * INTERVAL '1 second' FROM t
SELECT s + s FROM d -- refused
SELECT -s FROM d -- refused
SELECT 32768::smallint -- refused
SELECT (w * 100)::numeric(38,2) FROM d -- refused
SELECT sum(x)::bigint FROM d -- refused
SELECT 1e308::float8 * 10 -- refused
SELECT 1e308::float8 + 1e308::float8 -- refused
SELECT 1e308::float8 / 0.1 -- refused
SELECT 3e38::real + 3e38::real -- refused
SELECT exp(710::float8) -- refused
SELECT power(10::float8, 309) -- refused
SELECT sum(1e308::float8) FROM d -- refused
SELECT sum(1e308::float8) OVER () FROM d -- refused
SELECT variance(a * 1e200::float8) FROM d -- refused
SELECT 1e400::float8 -- refused
SELECT 1e600 * 1e600 -- refused
SELECT 1e999999999 -- refused
SELECT 'Infinity'::float8 * 2, 'Infinity'::float8 + 1e308::float8
CREATE INDEX ON d (n)
SELECT a FROM d WHERE n = 1.500
UPDATE d SET n = price / 3, w = w / 7
CREATE TABLE kept AS SELECT sum(x) AS total, avg(price) AS mean, sum(n) AS n, sum(w) AS w, 1.5 AS one FROM d
INSERT INTO kept (one) VALUES (2.25)
SELECT * FROM kept
DROP TABLE kept
DROP TABLE d

-- Names
WITH "T" AS (SELECT 1 AS id) SELECT id FROM t -- refused
WITH "Own" AS (SELECT 1 AS id), Other AS (SELECT 2 AS n) SELECT * FROM "Own", OTHER
SELECT count(*), 1 AS Time, 2 AS "Time", 3 Total, count(*), max(ID)::text, 1 + 1, true, NULL, 'a', 'a'::text, 1::bigint, CAST(1 AS double precision) FROM t
SELECT id, id, t.id, *, CASE WHEN true THEN 1 END, CASE WHEN true THEN 1 ELSE id END, (id), -id, trim(s), trim(LEADING FROM s), ceiling(f), coalesce(id, 0) FROM t
SELECT * FROM t a JOIN t b ON a.id = b.id, (SELECT count(*), count(*) FROM t) c
SELECT (SELECT max(id) FROM t), (SELECT 1 AS one), (SELECT 1 + 1 two), (SELECT 1), EXISTS (SELECT 1), DATE '2026-01-01', sum(id) OVER () FROM t
SELECT id FROM t WHERE EXISTS (SELECT 1 FROM (SELECT 2 AS "ID") u WHERE id = 2) -- refused
SELECT (SELECT (SELECT id) FROM (SELECT 2 AS "ID") u) FROM t -- refused
SELECT (SELECT count(*) FROM (SELECT 2 AS "ID") u JOIN (SELECT 1) v ON id = 2) FROM t -- refused
SELECT (SELECT max(t.id) + count(*) FROM t "T") FROM t -- refused
SELECT id, (SELECT "ID" AS id FROM (SELECT 2 AS "ID") u WHERE "ID" = t.id) FROM t
SELECT a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates_1.a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates_2, 1 AS "üüüüüüüüüüüüüüüüüüüüüüüüüüüüüüü😁", 2 "a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates.""B" FROM (SELECT id AS A_NAME_OF_MORE_THAN_SIXTY_THREE_BYTES_WHICH_POSTGRESQL_TRUNCATES FROM t) a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates
CREATE VIEW v AS SELECT id AS a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates FROM t
SELECT *, a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates FROM v
DROP VIEW v
SELECT -id AS "ID" FROM t ORDER BY id
SELECT -id AS "ID" FROM t ORDER BY "ID"
SELECT DISTINCT id AS "ID", count(*) FROM t GROUP BY id HAVING id > 1 ORDER BY id DESC
SELECT id / 9 AS "ID", count(*) FROM t GROUP BY id
SELECT count FROM (SELECT count(*) FROM t) x ORDER BY count
SELECT n::text FROM t ORDER BY n
SELECT max(id), s FROM t GROUP BY s ORDER BY max
VALUES (1, 'a'), (2, 'b')
SELECT column2, * FROM (VALUES (1, 'a')) v
SELECT * FROM (VALUES (1, 'a')) v(x, y) UNION ALL VALUES (2, 'b')

CREATE TABLE "T" AS SELECT 99 AS id
SELECT * FROM "T" a, t b -- refused
UPDATE "T" SET id = id + 1
DROP TABLE "T"
CREATE TABLE "Ids" AS SELECT id FROM t
CREATE VIEW ids AS SELECT -id AS id FROM "Ids" WHERE id > 1
SELECT * FROM ids
SELECT * FROM "Ids"
DROP VIEW ids
DROP TABLE "Ids"

-- Correlated subqueries
CREATE TABLE pairs (k INT, a INT, b INT, s TEXT)
INSERT INTO pairs VALUES (1, 1, 1, 'x'), (2, 1, 4, 'y'), (4, 1, 2, 'z'), (5, 2, 5, 'w'), (6, NULL, 6, 'v')
SELECT k, (SELECT string_agg(s, ',' ORDER BY b DESC) FROM pairs i WHERE i.a = o.a) FROM pairs o
SELECT k, (SELECT string_agg(s, ',' ORDER BY b DESC) FROM pairs i WHERE i.k > o.a) FROM pairs o
SELECT k, (SELECT count(*) FROM pairs i WHERE i.a = o.a AND i.a = o.k) FROM pairs o
SELECT k FROM pairs o WHERE EXISTS (SELECT 1 FROM pairs i WHERE i.a = o.a AND o.k = i.a)
SELECT k, EXISTS (SELECT 1 FROM (SELECT a, k AS v FROM pairs WHERE a = o.k) i WHERE i.a <> o.k AND o.a = i.v) FROM pairs o
SELECT k, EXISTS (SELECT 1 FROM (SELECT a, k AS v FROM pairs WHERE k = o.k) i WHERE i.a <> o.k AND o.b = i.v AND i.a = o.a) FROM pairs o
SELECT k, NULL::int IN (SELECT b FROM pairs i WHERE i.a = o.k), NULL NOT IN (SELECT b FROM pairs i WHERE i.a = o.k) FROM pairs o
DROP TABLE pairs

-- Arrays
SELECT id, day = ANY('{2026-01-01 01:00,2026-01-31 00:00}'::timestamp[]), ts = ANY('{2026-03-29 02:30}'::date[]), day <> ALL('{2026-01-01 00:00Z}'::timestamptz[]) FROM t
SELECT id, ts = ANY('{2026-10-25 03:30:00.5+01,NULL}'::timestamptz[]), tz = ANY('{2026-10-25 00:30+05}'::timestamp[]), tz = ANY('{2026-10-25 00:30}'::date[]) FROM t
SELECT id, r = ANY('{0.1}'::float8[]), r = ANY('{0.1}'::real[]), r = ANY('{0.1}'::numeric[]), p = ANY('{0.3}'::numeric[]), '1' = ANY('{01}'::int[]), s = ANY('{a_b}'::varchar[]) FROM t

-- Texts
SELECT s LIKE 'a\_b', s LIKE 'a\%%', s ILIKE 'A\_B', s LIKE 'a\_b' ESCAPE '', s::varchar(2), upper(s), reverse(s), b::text, s ~ '^\w+$' FROM t
SELECT split_part('abc', '', 1), split_part('a,b,', ',', -2), lpad('a', 3, ''), concat(true, 1.50, NULL), true || 'x', format('%s %% {} %s', 1, NULL), convert_from('\x41'::bytea, 'UTF8')
SELECT regexp_replace('abc', 'a|ab', 'X'), regexp_replace('abc', 'b*', 'X', 'g'), regexp_like(E'a\nb', 'a.b')
SELECT '{"$": 1, "0": 2}'::json ->> '$', '[5]'::json ->> '0', '{"0": 2}'::json ->> 0, '[5]'::json ->> 0
SELECT md5(b), concat(b), length(b) FROM t
SELECT '{"a": 1, "b": [1], "a": {"c": 2, "c": "x"}, "d": 3}'::json -> 'a' ->> 'c'
SELECT regexp_replace('abc', 'b', '[\&]')
SELECT regexp_replace('abc', 'b', '\0') -- refused
SELECT '{"a": 1e2}'::jsonb -> 'a' -- refused
SELECT substring(b FROM 1) FROM t -- refused
SELECT x'1f' -- refused
SELECT N'a ' = 'a' -- refused
SELECT regexp_matches('abc', 'b') -- refused
SELECT regexp_replace('José «x»' || chr(7), '[^[:print:]]', '', 'g'), regexp_replace('«é»-$ x', '[[:punct:]]', '', 'g'), 'é' ~ '[[:graph:]]', 'A' ~* '[[:lower:]]'
SELECT regexp_replace('a' || chr(12288) || chr(11) || '-b', '[\s-]+', '_'), regexp_replace('a' || chr(8195), '\S+', '_'), chr(160) ~ '\s', '😀 ' ~* '^[\s\S]\s$'
SELECT 'w' ~ '[]\w]', ']' ~ '[^]a]', '[' ~ '[[]', 'a' ~ '\x61', E'a\nb' ~ '(?m)^b', E'a\nb' ~ '(?m)a.b', E'a\nb' ~ '(?m)a[^-x]b', 'a+b' ~ '(?m)a[^-x]b'
SELECT 'ab' ~ '\x61b' -- refused
SELECT to_char(ts, 'IDDD') FROM t -- refused
SELECT * FROM (SELECT 1 AS a) x NATURAL JOIN (SELECT 2 AS "A") y -- refused
SELECT v.s::bytea FROM (VALUES ('\x41'), ('b'), (NULL)) v (s)
INSERT INTO t (id, b) SELECT 99, '\x00ff'
SELECT b FROM t WHERE id = 99
DELETE FROM t WHERE id = 99
SELECT 'a'::char(3) = 'a  '
SELECT 'a' || chr(0) -- refused

-- Times
SELECT ts::text, tz::text, tz::date, tz::timestamp, ts::timestamptz, day::timestamptz, tz || '', ts < tz, day < tz, coalesce(ts, tz), greatest(ts, tz), CASE WHEN id = 1 THEN day ELSE tz END FROM t
SELECT tz AT TIME ZONE 'Europe/Rome', ts AT TIME ZONE 'europe/rome', ts AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo', tz AT TIME ZONE '+02', tz AT TIME ZONE INTERVAL '+02:00', timezone('UTC', tz), day AT TIME ZONE 'UTC', (tz AT TIME ZONE 'UTC')::date FROM t
SELECT id FROM t WHERE day BETWEEN '2026-01-01T12:00:00.123Z' AND '2026-01-30T23:00:00Z'
SELECT id FROM t WHERE tz BETWEEN '2026-10-25 02:00:00' AND '2026-10-26 00:00:00'
SELECT id FROM t WHERE tz > DATE '2026-10-25' OR tz IN (SELECT ts FROM t) OR ts IN ('2026-03-29 02:30Z', TIMESTAMPTZ '2026-01-01')
SELECT day + INTERVAL '1 month', tz + INTERVAL '1 day', tz - INTERVAL '24 hours', tz + INTERVAL '1.5 days', tz + (id - 1) * INTERVAL '1 month', day - 1, (day - DATE '2026-01-02') / 7 FROM t
SELECT date_trunc('day', tz), date_trunc('hour', tz), date_trunc('month', day), date_trunc('week', ts), to_char(tz, 'YYYY-MM-DD HH24:MI') FROM t
SELECT extract(second FROM ts), extract(millisecond FROM ts), extract(hour FROM tz), extract(year FROM day) / 10, extract(epoch FROM tz) * 1000, extract(epoch FROM day), date_part('dow', tz) / 2, extract(epoch FROM tz - ts) FROM t
SELECT to_timestamp(floor(extract(epoch FROM tz) / 300) * 300), to_timestamp('2026-03-04 10', 'YYYY-MM-DD HH24'), to_date('2026-03-04', 'YYYY-MM-DD') FROM t
SELECT '2026-01-01 10:00:00.1234567'::timestamp::text, TIMESTAMP '2026-01-01 10:00+02', TIMESTAMP WITH TIME ZONE '2026-01-01 10:00', '03/04/2026'::date
SELECT current_date = now()::date, localtimestamp = now()::timestamp, current_timestamp = now()
SELECT * FROM generate_series(DATE '2026-03-27', DATE '2026-03-31', INTERVAL '1 day') d, generate_series(TIMESTAMPTZ '2026-03-29 00:00', TIMESTAMPTZ '2026-03-29 04:00', INTERVAL '1 hour') h
SELECT day FROM t UNION ALL SELECT tz FROM t UNION ALL SELECT ts FROM t
SELECT tz AT TIME ZONE 'CET' FROM t -- refused
SELECT to_char(day, 'HH24:MI'), to_char(day, ''), to_timestamp(1.0000005), to_timestamp(1792895400.0000015), ts + INTERVAL '1 2:00' DAY TO MINUTE FROM t
SELECT to_char(day, 'Yyyy') FROM t -- refused
SELECT to_date('02', 'MM') -- refused
SELECT ts + INTERVAL '-1 2:00' DAY TO MINUTE FROM t -- refused

-- Catalogs
SELECT u.* FROM pg_namespace, unnest('{1,2}'::int[], '{a}'::text[]) WITH ORDINALITY u(a, b, n) WHERE nspname = 'public'
SELECT concat(typbyval, NULL, 1), typbyval || 'x', typreceive::text FROM pg_type WHERE typname IN ('numeric', 'timestamp', 'int4')
SELECT sum(typlen::int8) / 4, sum(typlen) / 4, (sum(typlen::int8) / 4)::int, pg_size_pretty(sum(typlen::int8)) FROM pg_type WHERE typname IN ('int2', 'int8')
SELECT 'abc'::char(2), NULL::char(2), nspname AS a_name_of_more_than_sixty_three_bytes_which_postgresql_truncates FROM pg_namespace WHERE nspname = 'public'
SELECT nspname::char(30) FROM pg_namespace -- refused
SELECT 'a b'::char(2) = 'a' FROM pg_namespace -- refused

-- Settings
SHOW max_identifier_length
SHOW TimeZone
SELECT current_setting('jit'), set_config('jit', 'off', false)
SET DateStyle = 'ISO, DMY'
INSERT INTO t (id, day, ts) VALUES (5, '03/04/2026', '03/04/2026 10:00')
SELECT day, ts, DATE '03/04/2026', day = '03/04/2026', (id || '/04/2026')::date FROM t
CREATE VIEW v AS SELECT id, tz::date FROM t WHERE tz > '2026-10-25 01:00Z'
SET TIME ZONE INTERVAL '+05:30' HOUR TO MINUTE
SELECT t.tz::text, v.* FROM t JOIN v USING (id)
DROP VIEW v
SELECT current_setting('TimeZone')
SET TIME ZONE 'Europe/Berlin'
SELECT * FROM generate_series(TIMESTAMPTZ '2026-03-28 02:30', TIMESTAMPTZ '2026-03-31', INTERVAL '1 day') -- refused
SET TimeZone = 'GMT-09:00'
SELECT tz::text FROM t
SELECT set_config('timezone', 'europe/rome', true), set_config('application_name', 'x', false) AS name
