"""pgcli runs queries and backslash commands, and reads the names that it completes."""
import os

from pgcli.pgexecute import PGExecute
from pgspecial.main import PGSpecial

# The interactive program is a terminal interface around this class.
db = PGExecute(*(os.environ.get(name, "") for name in ("PGDATABASE", "PGUSER", "PGPASSWORD", "PGHOST", "PGPORT")))


def run(text):
    """Returns the column names and the rows of the last result."""
    for _, rows, names, status, _, succeeded, _ in db.run(text, PGSpecial()):
        assert succeeded, status
        result = names, [tuple(row) for row in rows or []]
    return result


def check(actual, expected):
    assert actual == expected, f"\n{actual}\nis not\n{expected}"


run("CREATE TABLE items (n int NOT NULL, s text); CREATE INDEX items_n_idx ON items (n);"
    "CREATE VIEW names AS SELECT s FROM items; INSERT INTO items VALUES (7, 'a')")
check(run("SELECT count(*), max(n) / 2 AS Half FROM items"), (["count", "half"], [(1, 3)]))
check([row[:3] for row in run(r"\dt")[1]], [("public", "items", "table")])
check([row[:3] for row in run(r"\dv")[1]], [("public", "names", "view")])
for command in (r"\d items", r"\d+ items"):
    check([(row[0], row[1], row[2].strip()) for row in run(command)[1]], [("n", "integer", "not null"), ("s", "text", "")])
check([row[:2] for row in run(r"\d+ names")[1]], [("s", "text")])
for command, name in ((r"\di", "items_n_idx"), (r"\dn", "public"), (r"\l", db.dbname), (r"\du", db.user), (r"\dt+", "items")):
    assert any(name in row for row in run(command)[1]), command
for command in (r"\df", r"\dT", r"\ds", r"\dm", r"\dx"):
    run(command)

assert "public" in db.search_path() and "public" in db.schemata() and db.dbname in db.databases()
assert ("public", "items") in db.tables() and ("public", "names") in db.views()
check([column[2:4] for column in db.table_columns() if column[1] == "items"], [("n", "integer"), ("s", "text")])
check([column[2:4] for column in db.view_columns() if column[1] == "names"], [("s", "text")])
check(list(db.foreignkeys()), [])
check([each for each in db.functions() if each.schema_name == "public"], [])
check([each for each in db.datatypes() if each[0] == "public"], [])
