"""asyncpg loads rows through binary COPY, and SQLAlchemy finds their table through asyncpg."""
import asyncio
import datetime
import io
from decimal import Decimal

import asyncpg
import sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine

ROWS = [
    (1, True, -2**63, 1.5, 0.1, Decimal("-999999999999999.999"), datetime.date(2, 3, 4), datetime.datetime(2026, 1, 5, 0, 30, 0, 250),
     datetime.datetime(2026, 1, 5, 10, tzinfo=datetime.timezone(datetime.timedelta(hours=1))), 'Zürich, "a"\n', b"\0\xff\\"),
    (2, *[None] * 10),
]


async def main():
    db = await asyncpg.connect(server_settings={"TimeZone": "Asia/Tokyo"})
    await db.execute("CREATE TABLE items (n int, b boolean, l bigint, f real, d double precision, m numeric(18,3),"
                     " dt date, ts timestamp, tz timestamptz, s text, y bytea)")
    assert await db.copy_records_to_table("items", records=ROWS, schema_name="public") == "COPY 2"
    dump = io.BytesIO()
    await db.copy_from_table("items", output=dump, format="binary")
    await db.copy_to_table("items", source=io.BytesIO(dump.getvalue()), format="binary")
    rows = [tuple(row) for row in await db.fetch("SELECT * FROM items ORDER BY n")]
    assert rows == [ROWS[0], ROWS[0], ROWS[1], ROWS[1]], rows
    await db.close()

    engine = create_async_engine("postgresql+asyncpg://")
    async with engine.connect() as connection:
        metadata = sqlalchemy.MetaData()
        await connection.run_sync(metadata.reflect)
        items = metadata.tables["items"]
        assert await connection.run_sync(lambda blocking: sqlalchemy.inspect(blocking).has_table("items"))
        assert tuple((await connection.execute(items.select().where(items.c.n == 1).limit(1))).one()) == ROWS[0]
    await engine.dispose()


asyncio.run(main())
