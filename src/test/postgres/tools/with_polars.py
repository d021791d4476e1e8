"""polars and ADBC write and read tables through binary COPY."""
import datetime
import os
from decimal import Decimal

import adbc_driver_postgresql.dbapi
import polars
import polars.testing

URI = "postgresql://{PGUSER}@{PGHOST}:{PGPORT}/{PGDATABASE}".format_map(os.environ)


def read(query):
    return polars.read_database_uri(query, URI, engine="adbc")


frame = polars.DataFrame({
    "n": polars.Series([1, 2, 3], dtype=polars.Int32),
    "b": [True, False, None],
    "l": [-2**63, 0, None],
    "f": polars.Series([1.1, float("-inf"), None], dtype=polars.Float32),
    "d": [0.1, float("nan"), None],
    "dt": [datetime.date(1, 1, 1), datetime.date(2026, 3, 4), None],
    "ts": [datetime.datetime(2026, 1, 5, 0, 30, 0, 250), datetime.datetime(1969, 12, 31), None],
    "tz": [datetime.datetime(2026, 1, 5, 0, 30, tzinfo=datetime.timezone.utc), None, None],
    "s": ['Zürich, "a"\r\n\\.', "", None],
})
frame.write_database("items", URI, engine="adbc")
polars.testing.assert_frame_equal(read("SELECT * FROM items ORDER BY n"), frame)
polars.testing.assert_frame_equal(read("SELECT * FROM items WHERE n > 3"), frame.clear())
frame.write_database("items", URI, engine="adbc", if_table_exists="append")
assert read("SELECT count(*) FROM items").to_dicts() == [{"count": 6}]
assert Decimal(read("SELECT -12.50::numeric(9,2) AS m").item()) == Decimal("-12.50")

# These rows take many messages in both directions.
many = polars.DataFrame({"n": range(50_000)}).with_columns(
    small=(polars.col("n") % 100).cast(polars.Int16), s=polars.format("row {}", "n"))
many.write_database("many", URI, engine="adbc")
polars.testing.assert_frame_equal(read("SELECT * FROM many ORDER BY n"), many, check_dtypes=False)

with adbc_driver_postgresql.dbapi.connect(URI) as db:
    assert db.adbc_get_table_schema("items").names == frame.columns
    catalogs = db.adbc_get_objects(db_schema_filter="public").read_all().to_pylist()
    tables = [table for catalog in catalogs for schema in catalog["catalog_db_schemas"] for table in schema["db_schema_tables"]]
    assert {table["table_name"]: len(table["table_columns"]) for table in tables} == {"items": 9, "many": 3}, tables
