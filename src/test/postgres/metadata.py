"""SQLAlchemy, pandas and psycopg inspect what PostgresMetadataTest has created."""
import pandas
import psycopg
import sqlalchemy


def check(actual, expected):
    assert actual == expected, f"\n{actual}\nis not\n{expected}"


engine = sqlalchemy.create_engine("postgresql+psycopg2://")
inspector = sqlalchemy.inspect(engine)
check(inspector.get_schema_names(), ["information_schema", "public"])
check(inspector.get_table_names(), ["Shop:1", "items"])
check(inspector.get_view_names(), ["names"])
check([index["column_names"] for index in inspector.get_indexes("items")], [["n"]])

items = sqlalchemy.Table("items", sqlalchemy.MetaData(), schema="public", autoload_with=engine)
check([column.type.compile(engine.dialect) for column in items.columns],
      ["INTEGER", "BOOLEAN", "BIGINT", "REAL", "DOUBLE PRECISION", "NUMERIC(18, 3)", "DATE", "TIMESTAMP WITH TIME ZONE", "TEXT", "BYTEA"])
check([column.name for column in items.columns if not column.nullable], ["n"])

frame = pandas.DataFrame({"n": [1, 2], "Name": ["a", None]})
for mode in ("fail", "append", "replace"):
    frame.to_sql("frame", engine, if_exists=mode)
pandas.testing.assert_frame_equal(pandas.read_sql_table("frame", engine).drop(columns="index"), frame)

with psycopg.connect() as db:
    query = ("SELECT relkind, relnatts, reltuples, relhasindex, ARRAY[relname, NULL], '{}'::int[], now() FROM pg_class"
             " WHERE relname = %b AND relnatts = ANY (%b)")
    for binary in (False, True):
        *row, now = db.execute(query, ["names", [2, None]], binary=binary).fetchone()
        check(row, ["v", 2, -1, False, ["names", None], []])
        assert abs(now - db.execute("SELECT now()").fetchone()[0]).days == 0
