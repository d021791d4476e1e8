// node-postgres lists the columns of a view that PostgresMetadataTest has created.
const assert = require('node:assert/strict');
const { Client } = require('pg');

async function main() {
  const db = new Client();
  await db.connect();
  const { rows } = await db.query(`SELECT ordinal_position AS at, data_type AS type FROM information_schema.columns
    WHERE table_schema = current_schema() AND table_name = ANY ($1) ORDER BY 1`, [['names', 'missing']]);
  assert.deepEqual(rows, [{ at: 1, type: 'integer' }, { at: 2, type: 'text' }]);
  await assert.rejects(db.query('SELECT * FROM pg_catalog.pg_locks'), { code: '42P01' });
  await db.end();
}

main();
