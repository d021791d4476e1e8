-- Signed zeros and underflows, for PostgresAnswersTest. Each statement is on one line.
CREATE TABLE f (id INT, x FLOAT8, r REAL)
INSERT INTO f VALUES (1, '0', '0'), (2, '-0', '-0'), (3, 1e-200, 1e-30), (4, NULL, NULL)
SELECT id, (SELECT max(atan2(f.x, -g.id)) FROM f g WHERE g.id <= 2), (SELECT f.r::text FROM f g ORDER BY g.id LIMIT 1) FROM f WHERE id <> 3
SELECT id FROM f WHERE EXISTS (SELECT 1 FROM f g WHERE g.x::text < f.x::text) AND id < 3
SELECT x FROM f WHERE id = 2 GROUP BY x
SELECT DISTINCT r FROM f WHERE id = 2
SELECT x * x FROM f -- fails
SELECT x / 1e200::float8 FROM f -- fails
SELECT r * r FROM f -- fails
SELECT x::real FROM f -- fails
SELECT power(x, 2) FROM f -- fails
SELECT exp(-1000::float8) -- fails
SELECT '1e-400'::float8 -- fails
SELECT '1e-60'::real -- fails
SELECT 1e-400::float8 -- fails
SELECT x * 0, 0 * x, x / 'infinity'::float8, x - x, exp('-infinity'::float8), power(0::float8, 2), power(0.5::float8, 'infinity'), '0e10'::float8, '-0.0'::real, 0.00::real FROM f
DROP TABLE f
