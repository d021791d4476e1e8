SELECT strftime(placed, '%Y-%m') AS month, count(*), sum(price * quantity) FROM orders GROUP BY ALL ORDER BY ALL
SELECT dayname(placed), isodow(placed), count(*) FROM orders GROUP BY ALL ORDER BY 2
SELECT monthname(placed) m, round(avg(price), 2) FROM orders GROUP BY m ORDER BY min(placed)
SELECT make_date(year(placed), month(placed), 1) AS month, count(DISTINCT customer) FROM orders GROUP BY 1 ORDER BY 1
SELECT id, try_strptime(born, '%d/%m/%Y')::DATE FROM customers ORDER BY id
SELECT min(strptime(born, '%d/%m/%Y')) FROM customers WHERE born <> 'unknown'
SELECT sum(TRY_CAST(replace(replace(listed, '$', ''), ',', '') AS DOUBLE)) FROM orders
SELECT status, corr(price, weight), covar_samp(price, weight), regr_slope(price, quantity), regr_intercept(price, quantity), regr_r2(price, quantity) FROM orders GROUP BY ALL ORDER BY ALL
SELECT mode(status), mode() WITHIN GROUP (ORDER BY status) FROM orders
SELECT customer, arg_max(status, placed), min_by(price, placed) FROM orders GROUP BY customer ORDER BY customer
SELECT count_if(paid), count_if(status = 'returned') * 100.0 / count(*) FROM orders
SELECT 'C' || lpad(id::TEXT, 5, '0'), concat_ws(', ', trim(name), country, email) FROM customers ORDER BY id
SELECT if(price > 100, 'high', 'low') AS band, count(*) FROM orders GROUP BY ALL ORDER BY ALL DESC
SELECT DISTINCT ON (customer) customer, id, price FROM orders ORDER BY customer, placed DESC
SELECT DISTINCT ON (customer) * FROM orders ORDER BY price DESC, id LIMIT 5
SELECT DISTINCT ON (1) date_trunc('month', placed) AS month, status, count(*) AS n FROM orders GROUP BY 1, 2 ORDER BY month, n DESC, status
WITH latest AS (SELECT DISTINCT ON (o.customer) o.* FROM orders o ORDER BY o.customer, o.placed DESC) SELECT status, count(*) FROM latest GROUP BY ALL ORDER BY ALL
SELECT d::DATE AS day, count(o.id) FROM generate_series(DATE '2024-01-01', DATE '2024-01-20', INTERVAL 1 DAY) AS t(d) LEFT JOIN orders o ON o.placed::DATE = d::DATE GROUP BY 1 ORDER BY 1
SELECT m, (SELECT count(*) FROM customers WHERE joined < m) FROM generate_series(DATE '2023-01-01', DATE '2024-01-01', INTERVAL 3 MONTH) m ORDER BY m
SELECT i FROM range(1, 31) t(i) WHERE i NOT IN (SELECT customer FROM orders) ORDER BY i
SELECT count(*), sum(generate_series) FROM generate_series(200000, -7, -3)
SELECT 1 + 1, pi(), log(1000), log(2, 1024), log2(8), pow(2, 10), degrees(atan2(1, 1))
SELECT 2 * 6371 * asin(sqrt(pow(sin(radians(52.5 - 48.9) / 2), 2) + cos(radians(48.9)) * cos(radians(52.5)) * pow(sin(radians(13.4 - 2.35) / 2), 2)))
SELECT trunc(price / 50) * 50 AS bucket, count(*), repeat('#', (count(*) / 10)::INT) FROM orders GROUP BY ALL ORDER BY ALL
SELECT trunc(price, 1), trunc(-weight, 2), ceiling(weight) FROM orders ORDER BY id LIMIT 30
SELECT time_bucket(INTERVAL '14 days', placed) AS fortnight, count(*) FROM orders GROUP BY ALL ORDER BY ALL
SELECT id, epoch(placed), epoch(to_timestamp(id * 1.5)), date_add(placed, INTERVAL 30 DAY) FROM orders ORDER BY id LIMIT 9
SELECT md5(email), lower(split_part(email, '@', 2)), instr(email, '@'), len(name), reverse(name), translate(name, 'É ', 'E') FROM customers ORDER BY id
SELECT status, sum(paid::INT), avg(CASE WHEN paid THEN 1 ELSE 0 END) FROM orders GROUP BY status ORDER BY status
SELECT status, sum(paid) FROM orders GROUP BY status ORDER BY status
SELECT count() FROM orders
SELECT status, count(*) * 100.0 / sum(count(*)) OVER () AS share FROM orders GROUP BY ALL ORDER BY share DESC
SELECT month, revenue, revenue / lag(revenue) OVER (ORDER BY month) - 1 FROM (SELECT date_trunc('month', placed) AS month, sum(price) AS revenue FROM orders GROUP BY ALL) ORDER BY month
SELECT placed::DATE AS day, avg(sum(price)) OVER (ORDER BY placed::DATE ROWS BETWEEN 6 PRECEDING AND CURRENT ROW) FROM orders GROUP BY placed::DATE ORDER BY day
SELECT * FROM orders QUALIFY row_number() OVER (PARTITION BY status ORDER BY price DESC, id) <= 2 ORDER BY id
SELECT * EXCLUDE (listed, weight) FROM orders ORDER BY id LIMIT 3
SELECT * REPLACE (upper(name) AS name) FROM customers ORDER BY id LIMIT 3
WITH firsts AS (SELECT customer, date_trunc('month', min(placed)) AS cohort FROM orders GROUP BY ALL) SELECT cohort, date_diff('month', cohort, placed) AS age, count(DISTINCT customer) FROM orders JOIN firsts USING (customer) GROUP BY ALL ORDER BY ALL
SELECT c.id, coalesce(sum(o.price), 0) AS total FROM customers c LEFT JOIN orders o ON o.customer = c.id GROUP BY ALL HAVING total < 1000 ORDER BY total, c.id
SELECT ntile(4) OVER (ORDER BY total, customer), customer FROM (SELECT customer, sum(price) total FROM orders GROUP BY 1) ORDER BY 2
SELECT quantile_cont(weight, 0.9), median(weight), quantile(quantity, 0.5), stddev(weight) FROM orders
SELECT id FROM orders WHERE abs(weight - (SELECT avg(weight) FROM orders)) > 1.5 * (SELECT stddev(weight) FROM orders) ORDER BY id
SELECT country, string_agg(DISTINCT trim(name), '; ' ORDER BY trim(name)) FROM customers GROUP BY ALL ORDER BY ALL
SELECT count(*) - count(email), count(*) FILTER (WHERE country IS NULL) FROM customers
SELECT name, count(*) FROM customers GROUP BY ALL HAVING count(*) > 1 ORDER BY count(*) DESC, name
SELECT coalesce(country, 'all'), count(*) FROM customers WHERE country IS NOT NULL GROUP BY ROLLUP (country) ORDER BY 1
SELECT customer, avg(gap) FROM (SELECT customer, date_diff('day', lag(placed) OVER (PARTITION BY customer ORDER BY placed), placed) AS gap FROM orders) GROUP BY ALL ORDER BY ALL
SELECT count(*) FROM orders WHERE placed BETWEEN '2024-02-01' AND '2024-03-01' AND hour(placed) >= 18 AND dayofweek(placed) IN (0, 6)
SELECT count(*) FROM orders WHERE placed >= (SELECT max(placed) FROM orders) - INTERVAL 30 DAYS
SELECT id, corr(price, weight) OVER (ORDER BY id ROWS 9 PRECEDING), arg_max(id, price) OVER (PARTITION BY status) FROM orders ORDER BY id DESC LIMIT 9
SELECT DISTINCT status, count(*) OVER (PARTITION BY status) FROM orders ORDER BY 1
SELECT approx_count_distinct(status) FROM orders
SELECT 'total: ' || (sum(weight * 1e5)::BIGINT::DOUBLE + 0.5), 0.0001::DOUBLE::TEXT FROM orders
SELECT epoch_ms(TIMESTAMP '2020-01-01 00:00:00.0007'), epoch_ms(TIMESTAMP '1960-01-01 00:00:00.0007'), epoch_ms(placed), epoch_ms(1704067200123) FROM orders ORDER BY id LIMIT 2
SELECT group_concat(id) FROM customers WHERE id < 2
SELECT year(joined) || '-Q' || quarter(joined) AS q, count(*) FROM customers GROUP BY q ORDER BY q
SELECT strftime('%d.%m.%Y', joined), weekofyear(joined), date_sub('day', joined, DATE '2024-01-01') FROM customers ORDER BY id
SELECT id FROM orders UNION SELECT id FROM customers ORDER BY ALL DESC LIMIT 3
SELECT customer FROM orders WHERE status = 'open' AND NOT paid AND listed NOT ILIKE 'N/%' GROUP BY ALL ORDER BY 1
SELECT round(sum(price * quantity) / nullif(sum(quantity), 0), 2), round(avg(weight)::NUMERIC, 1), sum(price)::FLOAT8 FROM orders
SELECT corr(price, weight), arg_max(id, price), mode(id), count_if(paid) FROM orders WHERE FALSE
SELECT if(NULL, 1, 2), if(id > 1, NULL, 'a'), sin(NULL), lpad(NULL, 2, 'a'), concat_ws('-', NULL, id, NULL), strftime(NULL::DATE, '%Y') FROM customers ORDER BY id LIMIT 2
SELECT DISTINCT ON (country) id FROM customers ORDER BY country, joined, id
SELECT DISTINCT ON (id % 2, country) -id AS id FROM customers ORDER BY id
SELECT DISTINCT ON (c) CASE WHEN id < 9 THEN coalesce(country, '?') END AS c, id FROM customers ORDER BY c, 2 DESC
SELECT id, (SELECT DISTINCT ON (customer) price FROM orders WHERE customer = c.id ORDER BY customer, placed) FROM customers c ORDER BY id
SELECT id, (SELECT count(*) FROM range(9) r WHERE r < id) FROM customers ORDER BY id
SELECT 1 FROM customers WHERE id < 3 GROUP BY ALL
SELECT 7, count(*) FROM customers WHERE id < 0 GROUP BY ALL
SELECT -id AS id, count(*) FROM customers GROUP BY ALL ORDER BY ALL LIMIT 2
SELECT id % 2 AS id, count(*) FROM customers GROUP BY ALL ORDER BY ALL
SELECT * FROM customers ORDER BY ALL DESC LIMIT 2
SELECT status FROM orders GROUP BY status HAVING sum(price > 100) > 3 ORDER BY sum(paid), sum(price > 100)
SELECT sum(paid) FILTER (WHERE id > 9), sum(DISTINCT paid), sum(id IN (SELECT id FROM customers)) FROM orders
SELECT group_concat(name, '|' ORDER BY id) FROM customers
