// node-postgres writes and reads every type. PG* variables name the server.
const assert = require('node:assert/strict');
const { Client } = require('pg');

const ROWS = [
  [1, true, '-9223372036854775808', 1.1, 0.1, '-999999999999999.999', new Date(2026, 0, 5),
    new Date('2026-01-05T10:00:00.25Z'), "Zürich, 'a'", Buffer.from([0, 255, 92])],
  [2, false, '0', NaN, -Infinity, '0.000', new Date(1999, 11, 31), new Date(-1), '', Buffer.from('\\x41')],
  [3, ...Array(9).fill(null)],
];

async function main() {
  const db = new Client();
  await db.connect();
  await db.query(`CREATE TABLE items (n int, b boolean, l bigint, f real, d double precision, m numeric(18,3),
    dt date, ts timestamptz, s text, y bytea)`);
  for (const row of ROWS) {
    const inserted = await db.query('INSERT INTO items VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)', row);
    assert.equal(inserted.rowCount, 1);
    const found = await db.query({ name: 'find', text: 'SELECT * FROM items WHERE n = $1', values: [row[0]], rowMode: 'array' });
    assert.deepEqual(found.rows, [row]);
  }
  await assert.rejects(db.query('SELECT * FROM missing WHERE n = $1', [1]), { code: '42P01' });
  assert.deepEqual((await db.query({ text: 'SELECT * FROM items ORDER BY n', rowMode: 'array' })).rows, ROWS);
  await db.end();
}

main();
