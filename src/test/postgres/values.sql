-- psql writes and reads every type. PostgreSQL 15 prints the same for this file, with PGTZ=UTC.
\pset null (null)
CREATE TABLE items (n int, b boolean, l bigint, f real, d double precision, m numeric(18,3), dt date, ts timestamptz, s text, y bytea);
INSERT INTO items VALUES
  (1, true, -9223372036854775807, 1.1, 0.1, -999999999999999.999, '0001-01-01', '2026-01-05 10:00:00.25+01', 'Zürich, "a"', '\x00ff5c'),
  (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
\copy items FROM stdin CSV HEADER
n,b,l,f,d,m,dt,ts,s,y
3,f,0,1e6,1e15,0.005,9999-12-31,1969-12-31 23:59:59.999999+00,"",\x
4,,,NaN,-Infinity,,,,"two
lines",
\.
\copy items (s, n, f, d) FROM stdin
tab\tand \\ \101\x42	5	-123456	123456789012345
\N	6	0.00001	0.0001
NA	7	-0	1.5e-300
\.
SELECT * FROM items ORDER BY n;
\copy (SELECT * FROM items ORDER BY n) TO stdout WITH (FORMAT csv, HEADER)
\copy (SELECT n, s, y FROM items ORDER BY n) TO stdout
\copy items TO 'items.csv' CSV DELIMITER ';' NULL 'NA' QUOTE '''' ESCAPE '\'
\copy items FROM 'items.csv' CSV DELIMITER ';' NULL 'NA' QUOTE '''' ESCAPE '\'
\copy items TO 'items.txt'
\copy items FROM 'items.txt'
SELECT count(*) AS different FROM (SELECT DISTINCT * FROM items) AS i;
UPDATE items SET l = 7 WHERE n = 1 \; DELETE FROM items WHERE n > 1;
\set FETCH_COUNT 3
SELECT n, l FROM items;
DROP TABLE items;
