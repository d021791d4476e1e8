-- CHAR(n), for PostgresAnswersTest. Each statement is on one line.
CREATE TABLE c (id INT, a CHAR(5), b CHAR(2), t TEXT, one CHAR)
INSERT INTO c VALUES (1, 'ab', 'ab', 'ab ', 'x'), (2, 'abcde', 'a ', 'abcde', ''), (3, '', '', ' ', NULL), (4, NULL, 'é', NULL, 'é'), (5, ' é b    ', NULL, 'é', 'y '), (6, 'ab  ', 'x', 'ab', 'x')

-- results and casts
SELECT * FROM c ORDER BY a, id
SELECT a FROM c WHERE false
SELECT a FROM c WHERE a = 'ab ' AND id = 1
SELECT a::char(3), b::character(4), t::char, id::char(2), a::text, a::varchar(4), a::bytea, CAST(NULL AS CHAR(2)) FROM c
SELECT 'a'::char(3), 'abcd'::char(2), 'a'::char(3) = 'a  ', 'a b'::char(2) = 'a', '12 '::char(5)::int, true::char(2)
SELECT a::bpchar, t::bpchar, t::bpchar = 'ab', length(t::bpchar), 'a '::bpchar, 1::character varying FROM c
SELECT 'a'::char(0) -- refused
SELECT * FROM (VALUES ('a'::char(3)), ('b'::char(3))) v (x)
SELECT * FROM (VALUES ('a'::char(3)), ('b'), ('c'::char(2))) v (x)

-- comparisons
SELECT id, a = 'ab', a = 'ab ', 'ab  ' <> a, a < 'ab ', a >= 'ab ', a = b, a = t, t = a, a > t, a = 'ab '::text, a::text = 'ab ' FROM c
SELECT id, a IN ('ab ', 'x'), a NOT IN ('', 'abcde '), a IN (b, t), a BETWEEN 'ab ' AND 'ab  ', 'ab ' BETWEEN a AND b, 'ab ' IN (a, b) FROM c
SELECT id, a IS DISTINCT FROM 'ab ', a IS NOT DISTINCT FROM b, nullif(a, 'ab '), CASE a WHEN 'ab ' THEN 1 WHEN ' ' THEN 2 END FROM c
SELECT id FROM c WHERE a = 'ab ' AND a = 'ab' AND a IN ('ab  ', 'abcdefgh')
SELECT id FROM c WHERE (a, id) IN (('ab ', 1), (' ', 3))
SELECT id, a = ANY ('{"ab ",x}'), a = ANY ('{"ab ",x}'::text[]), a = ANY (ARRAY['ab ', 'x']) FROM c
SELECT id, a IN (SELECT b FROM c), a IN (SELECT t FROM c WHERE id = 1), t IN (SELECT a FROM c), 'ab ' IN (SELECT a FROM c) AS found, a > ALL (SELECT b FROM c WHERE id < 3) FROM c
SELECT x.a, y.b, y.t FROM c x JOIN c y ON x.a = y.b OR x.a = y.t
SELECT a, y.id FROM c x JOIN c y USING (a)
SELECT a FROM c FULL JOIN (SELECT b AS a FROM c) y USING (a) WHERE a NOT IN ('', 'ab')
SELECT a, count(*) FROM c GROUP BY ROLLUP (a) HAVING a <> ' ' OR a IS NULL ORDER BY a, 2
SELECT upper(a), a = 'ab ', count(*) FROM c GROUP BY upper(a), a = 'ab ' ORDER BY upper(a)

-- functions
SELECT id, a LIKE 'ab', a LIKE 'ab%', a LIKE '%b', a LIKE '%b%', a LIKE 'ab %', a LIKE 'ab_%', a LIKE '_____', a LIKE '%', a LIKE '', a LIKE '% ', a NOT LIKE 'ab   ', a ILIKE 'AB', a ILIKE 'AB  _', t LIKE a, a LIKE 'ab! %' ESCAPE '!' FROM c
SELECT id, a ~ 'b$', a ~ ' $', a !~* 'B +$', regexp_like(a, 'b$'), regexp_replace(a, '$', '!'), t ~ b FROM c
SELECT octet_length(a), length(a), char_length(a), concat(a, b, '|'), concat_ws(b, a, a), format('%s|', a), a || b || '|', a || NULL FROM c
SELECT upper(a), lower(b), trim(a), trim(LEADING FROM a), substring(a, 2), left(a, 4), right(a, 2), replace(a, ' ', '_'), position(' ' IN a), reverse(a), lpad(a, 6), md5(a), ascii(a), upper(a) = 'AB ' FROM c
SELECT min(a), max(a), max(b), count(DISTINCT a), string_agg(a, '|' ORDER BY id), max(a) = 'abcde ', octet_length(min(a)), mode() WITHIN GROUP (ORDER BY a) FROM c
SELECT lag(a) OVER w, lead(a, 1, 'z') OVER w, first_value(b) OVER w, max(a) OVER w, count(*) OVER (PARTITION BY a) FROM c WINDOW w AS (ORDER BY id) ORDER BY id

-- values of different lengths
SELECT coalesce(a, a), coalesce(a, b), coalesce(a, 'z'), coalesce(a, t), coalesce(t, a), coalesce(NULL, b, 'z '), greatest(a, 'b'), least(b, 'b  ') FROM c
SELECT CASE WHEN id < 3 THEN a END, CASE WHEN id < 3 THEN a ELSE b END, CASE WHEN id < 3 THEN 'z ' ELSE b END, CASE WHEN id < 3 THEN a ELSE t END, CASE WHEN id < 3 THEN t ELSE a END, CASE WHEN true THEN a ELSE 'z' END, CASE WHEN id = 1 THEN NULL WHEN id = 2 THEN a ELSE t END FROM c
SELECT x = 'ab', x = a, x = t, x IN ('ab ', 'é'), x || '|', length(x), octet_length(x), x LIKE 'ab', x::text, x::char(3), upper(x), trim(LEADING FROM x), concat(x, '|') FROM (SELECT a, t, coalesce(a, b) x FROM c) v
SELECT coalesce(a, 'none'), count(*) FROM c GROUP BY coalesce(a, 'none') HAVING coalesce(a, 'none') <> 'abcde ' ORDER BY coalesce(a, 'none')
SELECT coalesce(a, 'ab') || '|', count(*) FROM c GROUP BY coalesce(a, 'ab')
SELECT count(DISTINCT coalesce(a, '')), max(coalesce(b, 'z ')), string_agg(coalesce(a, 'z '), '|' ORDER BY coalesce(a, 'z ')) FROM c
SELECT id, rank() OVER (ORDER BY coalesce(a, 'ab')), count(*) OVER (PARTITION BY coalesce(a, 'ab')) FROM c ORDER BY coalesce(a, 'ab'), id
SELECT id, (SELECT count(*) FROM c WHERE a >= v.x), x IN (SELECT b FROM c) FROM (SELECT id, coalesce(a, 'ab') x FROM c) v
SELECT a FROM c UNION SELECT a FROM c
SELECT a FROM c UNION ALL SELECT NULL
SELECT NULL UNION SELECT a FROM c
SELECT y.* FROM c x JOIN (SELECT t AS a FROM c) y USING (a)
SELECT id, a BETWEEN t AND t, a IS DISTINCT FROM t, nullif(a, t), a < t, greatest(t, a) FROM c
SELECT a FROM c UNION ALL SELECT b FROM c UNION ALL SELECT 'z '
SELECT 'z ' UNION ALL SELECT a FROM c
SELECT a FROM c UNION ALL SELECT t FROM c
SELECT t FROM c UNION SELECT a FROM c
SELECT a || '|' FROM (SELECT a FROM c UNION SELECT b FROM c) v
SELECT a || '|' FROM (SELECT a FROM c INTERSECT SELECT b FROM c) v
SELECT a FROM c EXCEPT SELECT b FROM c
SELECT a FROM c EXCEPT ALL SELECT a FROM c WHERE id = 1
SELECT a FROM c EXCEPT ALL SELECT b FROM c -- refused

-- subqueries, views and changes
WITH w AS (SELECT a FROM c) SELECT x.a, (SELECT max(a) FROM w), (SELECT b FROM c WHERE id = 2 AND c.a = x.a) FROM w x WHERE x.a <> ' '
CREATE VIEW v AS SELECT id, a, coalesce(b, 'z') x, t::char(3) FROM c
CREATE VIEW w AS SELECT * FROM v WHERE a <> ' '
SELECT * FROM v
SELECT *, a = 'ab ', a LIKE 'ab', x = 'a', x || '|', octet_length(x) FROM w
CREATE TABLE d AS SELECT id, a, t::char(3), a || '' AS u FROM v JOIN (SELECT id AS n FROM c) s ON n = id
INSERT INTO d SELECT id + 10, x, x, x FROM v
INSERT INTO d VALUES (20, 'abcdefg'::char(2), 'a'::char(9), 'a'::char(9))
UPDATE d SET u = coalesce(a, 'z ') WHERE t = 'ab  '
DELETE FROM d WHERE a LIKE 'a'
SELECT *, a = 'ab ' FROM d
SELECT attname::text, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'd'::regclass AND attnum > 0 ORDER BY attnum
SELECT column_name::text, data_type::text, character_maximum_length::int FROM information_schema.columns WHERE table_name = 'v' ORDER BY ordinal_position
DROP VIEW w
DROP VIEW v
DROP TABLE d
DROP TABLE c

-- VARCHAR, whose trailing spaces count except beside a CHAR
CREATE TABLE c (id INT, a CHAR(5), b CHAR(2), t TEXT, v VARCHAR(6), w VARCHAR)
INSERT INTO c VALUES (1, 'ab', 'ab', 'ab ', 'ab ', 'ab'), (2, 'abcde', 'a ', 'abcde', 'ab', 'a  '), (3, '', '', ' ', ' ', ''), (4, NULL, 'é', NULL, NULL, 'é '), (5, ' é b', NULL, 'é', 'é ', NULL), (6, 'ab  ', 'x', 'ab', 'ab  ', 'ab ')
SELECT id, a = v, v = a, a <> w, v < a, b >= w, v = w, v = t, v = 'ab', a IS DISTINCT FROM v, w IS NOT DISTINCT FROM b FROM c
SELECT id, a = v::text, v::text = a, a = t::varchar, t::varchar(3) = a, a = 'ab '::varchar, a = CAST(t AS CHARACTER VARYING), a::varchar = v FROM c
SELECT id, a = upper(v), a = lower(v), a = v || '', a = trim(LEADING FROM v), a = substring(v, 1), a = coalesce(v, 'z'), a = coalesce(v, t), a = coalesce(t, v), a = greatest(v, w) FROM c
SELECT id, a = CASE WHEN id > 0 THEN v END, a = CASE WHEN id > 0 THEN v ELSE t END, a = CASE WHEN id > 0 THEN t ELSE v END, a = nullif(v, 'z'), nullif(a, v), nullif(v, a) FROM c
SELECT id, CASE WHEN id < 3 THEN a ELSE v END, CASE WHEN id < 3 THEN v ELSE a END, coalesce(v, a), coalesce(a, v), CASE a WHEN v THEN 1 END, CASE v WHEN a THEN 1 END FROM c
SELECT id, a IN (v, w), v IN (a, b), v NOT IN (a, t), a BETWEEN v AND w, v BETWEEN a AND a, v BETWEEN t AND a, (a, id) IN ((v, 1)) FROM c
SELECT id, a IN (SELECT v FROM c), v IN (SELECT a FROM c), a NOT IN (SELECT v FROM c WHERE id = 1), a >= ALL (SELECT v FROM c WHERE id < 4), a = (SELECT v FROM c WHERE id = 1) FROM c
SELECT id FROM c WHERE (a, id) IN (SELECT v, 1 FROM c)
SELECT id, (SELECT count(*) FROM c y WHERE y.v = x.a), (SELECT count(*) FROM c y WHERE x.a = y.v), (SELECT count(*) FROM c y WHERE y.a = x.v), (SELECT count(*) FROM c y WHERE x.v = y.a) FROM c x
SELECT id, (SELECT count(*) FROM c y WHERE y.t = x.a), (SELECT count(*) FROM c y WHERE x.a = y.t), (SELECT count(*) FROM c y WHERE y.a = x.t), (SELECT count(*) FROM c y WHERE x.t = y.a) FROM c x
SELECT id FROM c x WHERE EXISTS (SELECT 1 FROM c y WHERE y.v = x.a)
SELECT x.id, y.id FROM c x JOIN c y ON x.a = y.v
SELECT x.id, y.id FROM c x LEFT JOIN c y ON y.v = x.a AND y.w = x.a
SELECT x.id, y.id FROM c x JOIN c y ON x.a = y.t
SELECT x.id, y.id FROM c x, c y WHERE x.a = y.t
SELECT x.id, y.id FROM c x, c y WHERE y.w = x.b AND y.id <> 3
SELECT x.id, y.id FROM c x JOIN c y ON x.v = y.t AND x.v = y.w
SELECT x.id, y.id FROM c x JOIN (SELECT id, v AS a FROM c) y USING (a)
SELECT a, x.id, y.id FROM (SELECT id, v AS a FROM c) y JOIN c x USING (a)
SELECT max(a) = max(v), min(v) = min(a), 'ab'::char(3) = max(v) FILTER (WHERE id = 1), count(DISTINCT v) FROM c
SELECT id, a = lag(v, 0) OVER (ORDER BY id), a = first_value(v) OVER (ORDER BY id), a = max(v) OVER (PARTITION BY id) FROM c
SELECT v, count(*) FROM c GROUP BY v HAVING v = 'ab'::char(4)
SELECT a = v, count(*) FROM c GROUP BY a = v
SELECT x FROM (SELECT v x FROM c UNION SELECT w FROM c) u WHERE x = 'ab'::char(2)
SELECT x FROM (SELECT v x FROM c UNION ALL SELECT t FROM c) u WHERE x = 'ab'::char(2)
SELECT x FROM (SELECT t x FROM c UNION ALL SELECT v FROM c) u WHERE x = 'ab'::char(2)
SELECT v FROM c UNION SELECT a FROM c
SELECT x || '|' FROM (SELECT a x FROM c UNION SELECT v FROM c) u
SELECT v FROM c EXCEPT SELECT t FROM c
SELECT id FROM c WHERE v = 'ab'::char(2) AND v = 'ab '
SELECT id FROM c WHERE v IN ('ab', 'é ') OR v > 'x' OR v LIKE 'a_ ' OR NULL::varchar = a
SELECT id, v = ANY ('{ab,x}'), a = ANY ('{"ab ",x}'::varchar[]), v = ANY ('{ab}'::bpchar[]) FROM c
CREATE VIEW vv AS SELECT id, a, v, t::varchar u FROM c
SELECT id, a = v, a = u FROM vv
CREATE TABLE d AS SELECT id, a, v, w FROM c
SELECT id, a = v, a = w, v FROM d
UPDATE d SET w = a WHERE v = a
DELETE FROM d WHERE a <> v
SELECT * FROM d
SELECT id, a = ANY (ARRAY[v, w]), v = ANY (ARRAY[a, b]), t = ANY (ARRAY[a, b]), a = ANY (ARRAY['ab '::varchar]) FROM c
SELECT id, a || 1, 1 || a, a || v, v || a FROM c
SELECT id FROM c WHERE a = 'ab '::varchar(5) OR b IN ('a  '::varchar, 'zz')
SELECT id, a IN ('ab '::text, 'x'), a IN ('ab '::text), t IN ('ab'::char(3), 'x'::char(2)), v IN ('ab'::char(3), 'x'::char(2)) FROM c
SELECT 'a '::char(2) = 'a '::varchar, 'a '::varchar = 'a'::char, 'a '::text = 'a'::char(2), 'a '::varchar = 'a'
DROP VIEW vv
DROP TABLE d
DROP TABLE c
