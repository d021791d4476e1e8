// Sequelize describes a table, and reads and changes it through a model.
const assert = require('node:assert/strict');
const { Sequelize, DataTypes, Op, col, fn } = require('sequelize');

async function main() {
  const { PGDATABASE, PGUSER, PGHOST, PGPORT } = process.env;
  const db = new Sequelize(PGDATABASE, PGUSER, '', { dialect: 'postgres', host: PGHOST, port: PGPORT, logging: false });
  await db.authenticate();
  const Sale = db.define('sale',
    { n: DataTypes.INTEGER, city: DataTypes.STRING, price: DataTypes.DECIMAL(9, 2), soldAt: DataTypes.DATE }, { timestamps: false });
  // There are no generated identifiers, and INSERT has no RETURNING.
  Sale.removeAttribute('id');
  await Sale.sync();
  const rows = [
    { n: 1, city: 'Rome', price: '2.50', soldAt: new Date('2026-03-01T00:30:00.250Z') },
    { n: 2, city: "O'slo", price: '7.00', soldAt: new Date('2026-03-02T00:00:00Z') },
    { n: 3, city: 'Rome', price: '4.00', soldAt: null },
  ];
  await Sale.create(rows[0], { returning: false });
  await Sale.bulkCreate(rows.slice(1), { returning: false });

  const find = (options) => Sale.findAll({ order: ['n'], raw: true, ...options });
  assert.deepEqual(await find(), rows);
  assert.deepEqual(await find({ limit: 1, offset: 1 }), [rows[1]]);
  assert.deepEqual(await find({ where: { city: { [Op.iLike]: 'r%' }, soldAt: { [Op.lt]: rows[1].soldAt } } }), [rows[0]]);
  assert.deepEqual(await find({ attributes: ['city', [fn('sum', col('price')), 'total']], group: 'city', order: ['city'] }),
    [{ city: "O'slo", total: '7.00' }, { city: 'Rome', total: '6.50' }]);
  assert.deepEqual(await db.query('SELECT count(*) FROM sales', { plain: true }), { count: '3' });

  assert.deepEqual(await Sale.update({ price: 1 }, { where: { city: 'Rome' } }), [2]);
  await db.transaction((transaction) => Sale.destroy({ where: { n: [2, 3] }, transaction }));
  assert.deepEqual([await Sale.count(), await Sale.max('price')], [1, 1]);

  assert.deepEqual(await db.getQueryInterface().showAllTables(), ['sales']);
  const columns = await db.getQueryInterface().describeTable('sales');
  assert.deepEqual([columns.n.type, columns.soldAt.type], ['INTEGER', 'TIMESTAMP WITH TIME ZONE']);
  await db.close();
}

main();
