"""psycopg writes and reads every type, alone and below SQLAlchemy and pandas. PG* variables name the server."""
import datetime
import uuid
from decimal import Decimal

import pandas
import psycopg
import sqlalchemy

ROWS = [
    (1, True, -2**63, 1.5, 0.1, Decimal("-999999999999999.999"), datetime.date(1, 1, 1),
     datetime.datetime(2026, 1, 5, 10, 0, 0, 250, datetime.timezone(datetime.timedelta(hours=1))), "Zürich, 'a'\n\\", b"\0\xff\\"),
    (2, False, 0, float("inf"), 1e300, Decimal("10000"), datetime.date(9999, 12, 31),
     datetime.datetime(1969, 12, 31, tzinfo=datetime.timezone.utc), "", b""),
    (3, *[None] * 9),
]
TYPES = "int4 bool int8 float4 float8 numeric date timestamptz text bytea".split()
ALL = "SELECT * FROM items ORDER BY n"


def check(actual, expected):
    assert actual == expected, f"\n{actual}\nis not\n{expected}"


def check_and_clear(db):
    for binary in (False, True):
        check(db.execute(ALL, binary=binary).fetchall(), ROWS)
    with db.cursor("named") as cursor:
        check(list(cursor.execute("SELECT * FROM items WHERE n > %s ORDER BY n", [0])), ROWS)
    check(db.execute("DELETE FROM items").rowcount, len(ROWS))


with psycopg.connect() as db:
    db.execute("CREATE TABLE items (n int, b boolean, l bigint, f real, d double precision, m numeric(18,3),"
               " dt date, ts timestamptz, s text, y bytea)")
    for placeholder in ("%s", "%t", "%b"):
        db.cursor().executemany(f"INSERT INTO items VALUES ({', '.join([placeholder] * 10)})", ROWS)
        for column, value in zip("n b l f d m dt ts s y".split(), ROWS[0]):
            check(db.execute(f"SELECT n FROM items WHERE {column} = ANY({placeholder})", [[value, None]]).fetchall(), [(1,)])
        check(db.execute(f"SELECT {placeholder}", [uuid.UUID(int=10)]).fetchone(), (str(uuid.UUID(int=10)),))
        check_and_clear(db)
    with db.cursor().copy("COPY items FROM STDIN") as copy:
        for row in ROWS:
            copy.write_row(row)
    with db.cursor().copy("COPY items TO STDOUT (FORMAT binary)") as copy:
        copy.set_types(TYPES)
        check(list(copy.rows()), ROWS)
    check_and_clear(db)
    with db.cursor().copy("COPY items FROM STDIN (FORMAT binary)") as copy:
        copy.set_types(TYPES)
        for row in ROWS:
            copy.write_row(row)
    check_and_clear(db)

# SQLAlchemy uses psycopg2, which writes the values into the statement.
engine = sqlalchemy.create_engine("postgresql+psycopg2://")
with engine.begin() as db:
    db.exec_driver_sql(f"INSERT INTO items VALUES ({', '.join(['%s'] * 10)})", ROWS)
    check([(*row[:-1], None if row.y is None else bytes(row.y)) for row in db.exec_driver_sql(ALL)], ROWS)
frame = pandas.read_sql_query("SELECT n, b, d, dt, ts, s FROM items ORDER BY n", engine)
check(list(frame.s), [row[8] for row in ROWS])
frame.to_sql("frame", engine, index=False)
pandas.testing.assert_frame_equal(pandas.read_sql_query("SELECT * FROM frame ORDER BY n", engine), frame)
