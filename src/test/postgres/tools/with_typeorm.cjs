// TypeORM reads the definition of a table.
const assert = require('node:assert/strict');
const { DataSource } = require('typeorm');

async function main() {
  const db = await new DataSource({ type: 'postgres' }).initialize();
  await db.query('CREATE TABLE items (n int NOT NULL, m numeric(9,2))');
  const runner = db.createQueryRunner();
  const { columns } = await runner.getTable('items');
  assert.deepEqual(columns.map((column) => [column.name, column.type, column.isNullable, column.scale]),
    [['n', 'integer', false, undefined], ['m', 'numeric', true, 2]]);
  await runner.release();
  await db.destroy();
}

main();
