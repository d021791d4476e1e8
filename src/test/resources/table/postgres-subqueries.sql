-- In the form of postgres-answers.sql.
CREATE TABLE o (id INT, k INT)
CREATE TABLE r (k INT, w INT)
INSERT INTO o VALUES (1, 4), (2, NULL), (3, 9), (4, 0)
INSERT INTO r VALUES (4, 10), (4, 20), (NULL, 30), (8, NULL), (7, 0)
SELECT id FROM o LEFT JOIN (SELECT DISTINCT k AS kk FROM r) d ON kk = o.k WHERE NOT EXISTS (SELECT 1 FROM r WHERE r.k IS NOT DISTINCT FROM o.k)
SELECT (SELECT count(*)::int FROM r WHERE r.k = o.k), (SELECT count(*) + id FROM r WHERE r.k = o.k HAVING sum(w) > id) FROM o
(SELECT 6 / id FROM o)
((SELECT count(*) FROM o) UNION ALL (SELECT 1))
SELECT (id, k) IN (SELECT w / 10, k FROM r), (id, k) NOT IN (SELECT w / 10, k FROM r WHERE w > id * 5), sum((SELECT max(w) FROM r WHERE r.k = o.k)) OVER () FROM o
SELECT id, w FROM o FULL JOIN r ON o.k = r.k AND w = (SELECT max(w) FROM r i WHERE i.k = o.k AND i.w >= r.w)
SELECT id, v FROM o, LATERAL (VALUES (id), ((SELECT max(w) FROM r WHERE r.k = o.k))) l (v)
SELECT id, a.w, v FROM o JOIN (r a CROSS JOIN LATERAL (SELECT count(*) AS v FROM r WHERE r.k = a.k) l) ON a.k = o.k
SELECT id, v FROM o, LATERAL (SELECT r.w + i.w AS v FROM r, LATERAL (SELECT w FROM r j WHERE j.k = r.k AND j.k = o.k) i) l
SELECT id, n, g FROM o, LATERAL (SELECT count(*) AS n, grouping(w) AS g FROM r WHERE r.k = o.k GROUP BY ROLLUP (w)) l
SELECT id, NULL = ANY (SELECT w FROM r WHERE r.k = o.k), 'a' < ALL (SELECT w::text FROM r WHERE r.k = o.k), 10.0 IN (SELECT w FROM r WHERE r.k = o.k * 1.0) FROM o
SELECT id, w FROM o LEFT JOIN r ON o.k <> ANY (SELECT i.k FROM r i WHERE i.w < r.w)
SELECT id, w FROM o LEFT JOIN r ON id + r.k IN (SELECT k FROM o)
SELECT id FROM o WHERE 1 + (SELECT max(w) FROM r WHERE r.k < o.k) NOT IN (SELECT w FROM r WHERE w > 0)
SELECT id, (SELECT count(*) + o.id FROM r GROUP BY o.k, r.k + o.id HAVING r.k + o.id = 8) FROM o
SELECT k, coalesce((SELECT max(w) FROM r WHERE EXISTS (SELECT 1 FROM o i WHERE i.k = r.k AND i.id <= o.id)), 0) FROM o
SELECT (SELECT sum(w) FROM r), (SELECT sum(DISTINCT w / 20) FROM r), (SELECT sum(w / 20) FROM r), (SELECT 1.0)::text, (SELECT 1.00)::text, (SELECT '1'::int), (SELECT '1'::text) || 'a'
SELECT (SELECT count(*) + w FROM r WHERE r.k = o.k) FROM o -- refused
SELECT (SELECT max(w) FROM r WHERE r.k = o.k) FROM o GROUP BY id -- refused
SELECT 1 FROM o FULL JOIN LATERAL (SELECT w FROM r WHERE r.k = o.k) l ON TRUE -- refused

-- A subquery fails only for the rows that ask for it
SELECT id, (SELECT w FROM r WHERE r.k = o.k) FROM o WHERE id = 3
SELECT id, (SELECT w FROM r WHERE r.k = o.k) FROM o -- refused
SELECT id FROM o WHERE 10 = (SELECT w FROM r WHERE r.k = o.k) -- refused
SELECT id FROM o WHERE k = (SELECT k FROM r) -- refused
SELECT id FROM o WHERE id > 1 AND k = (SELECT w FROM r WHERE r.k = o.k)
SELECT id FROM o WHERE id = 1 OR k = (SELECT w FROM r WHERE r.k = o.k)
SELECT o.id FROM o JOIN o p ON p.id = o.id WHERE o.id = 5 AND o.k = (SELECT k FROM r)
SELECT id, CASE WHEN id = 5 THEN (SELECT w FROM r) END, coalesce(k, (SELECT w FROM r WHERE r.k IS NOT DISTINCT FROM o.k)) FROM o
SELECT * FROM (SELECT id, (SELECT w FROM r WHERE r.k >= o.k) FROM o) d WHERE id = 3
SELECT id, (SELECT sum((SELECT w FROM r WHERE r.k = m.k)) FROM o m WHERE m.id = o.id + 1) FROM o
SELECT id, (SELECT sum((SELECT w FROM r WHERE r.k = m.k)) FROM o m WHERE m.id = o.id) FROM o WHERE id > 1
SELECT id, (SELECT sum(100 / w) FROM r WHERE r.k = o.k) FROM o
SELECT id, (SELECT count(*) FROM r WHERE r.k = o.k AND 100 / w > 1), (SELECT max(w) FROM r WHERE r.k = o.k AND 7 % w = 7) FROM o
SELECT id, CASE WHEN k <> 0 THEN (SELECT sum(w / o.k) FROM r) END, k = 0 OR 40 / k IN (SELECT w FROM r) FROM o
SELECT id, (SELECT w FROM r WHERE r.k = o.k) FROM o ORDER BY id DESC LIMIT 2
SELECT id, 1 + (SELECT w FROM r WHERE r.k = o.k) FROM o ORDER BY -id LIMIT 2 OFFSET 1
SELECT id, (SELECT w FROM r WHERE r.k = 8 - 2 * o.id) FROM o LIMIT 1
SELECT * FROM (SELECT id, (SELECT w FROM r WHERE r.k = o.k) FROM o ORDER BY id DESC LIMIT 3) d WHERE id < 4 ORDER BY id
SELECT id, (SELECT w FROM r WHERE r.k = o.k + 7) v FROM o ORDER BY v, id DESC LIMIT 2
SELECT id, (SELECT w FROM r WHERE r.k = o.k) FROM o ORDER BY id LIMIT 1 -- refused
SELECT id, (SELECT w FROM r WHERE r.k = o.k) FROM o ORDER BY 2 LIMIT 1 -- refused

-- Equal outer values with different scales have different results
CREATE TABLE n (id INT, x NUMERIC, d DECIMAL(5,2))
INSERT INTO n VALUES (1, 1.5, 2), (2, 1.50, 2), (3, 1.500, NULL), (4, NULL, NULL)
SELECT id, (SELECT sum(k * x) FROM o), (SELECT count(*) FROM o WHERE length(x::text) > o.id) FROM n
SELECT id, v FROM n, LATERAL (SELECT x + k v FROM o WHERE k > 0 ORDER BY k LIMIT 1) l ORDER BY id
SELECT id, (SELECT (SELECT max(x * w + o.id) FROM r) FROM o WHERE o.id = 1) FROM n
SELECT id, (SELECT sum(k * c) FROM o) FROM (SELECT id, CASE WHEN id = 1 THEN 2 WHEN id < 4 THEN d END c FROM n) m
