"""Draws the README's chart from the committed reports. It measures nothing."""
import pathlib
import re

RESULTS = pathlib.Path(__file__).resolve().parent.parent / "results"
PIPELINES = [("get-p1", "GET"), ("set-p1", "SET"),
             ("get-p16", "GET, pipelines of 16"), ("set-p16", "SET, pipelines of 16"),
             ("get-p64", "GET, pipelines of 64"), ("set-p64", "SET, pipelines of 64")]
SIZES = [(f"{case}-{size}", f"{label}, {text}")
         for size, text in (("1k", "1 KB, pipelines of 16"), ("100k", "100 KB"), ("1m", "1 MB"))
         for case, label in (("get", "GET"), ("set", "SET"), ("evict", "full cache"))]
GROUPS = [("get-set-valkey", "Once warm, values of 64 bytes", PIPELINES), ("sizes", "Larger values", SIZES)]
WIDTH, LEFT, RIGHT, ROW = 720, 220, 60, 18
BETTER, LEVEL, WORSE = "#0072b2", "#999999", "#d55e00"


def read(name):
    """The other server and the date of a report, and the rows of its first table by their first cell."""
    text = (RESULTS / f"{name}.md").read_text()
    lines = re.search(r"(^\|.*\n)+", text, re.M).group().splitlines()
    head, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in lines)
    source = f"{re.search(r'versions: ([^,]+)', text)[1]} ({re.search(r'date: ([0-9-]+)', text)[1]})"
    return source, {row[0]: dict(zip(head, row)) for row in rows}


def figures(name, *columns):
    """A sentence with some columns of a report that has a row for each server."""
    source, rows = read(name)
    theirs, ours = list(rows.values())[:2]
    parts = [f"{label} {ours[column].split()[0]} against {theirs[column].split()[0]}" for column, label in columns]
    return f"{'; '.join(parts)} of {source}"


def main():
    source, rows = read("first-run")
    groups = [(f"The first run of plain redis-benchmark, against {source}",
               [(f"{wait} after the start", float(rows["server CPU"][f"after {wait}"].split()[0])) for wait in ("0 s", "10 s")])]
    for name, title, cases in GROUPS:
        source, rows = read(name)
        groups.append((f"{title}, against {source}",
                       [(label, float(rows[case]["CPU ratio"].split()[0])) for case, label in cases]))
    scale = (WIDTH - LEFT - RIGHT) / max(1, *(ratio for _, bars in groups for _, ratio in bars))
    shapes = []

    def text(x, y, words, style=""):
        shapes.append(f'<text x="{x:.0f}" y="{y}"{style}>{words}</text>')

    y = 24
    text(12, y, "Hydrion's CPU time for a command, relative to the other server. Shorter is better; the line is a tie.")
    for title, bars in groups:
        y += ROW + 10
        text(12, y, title, ' font-weight="bold"')
        shapes.append(f'<path d="M{LEFT + scale:.0f} {y + 3}v{len(bars) * ROW + 3}" stroke="#222"/>')
        for label, ratio in bars:
            y += ROW
            colour = BETTER if ratio < 0.95 else WORSE if ratio > 1.05 else LEVEL
            text(LEFT - 8, y, label, ' text-anchor="end"')
            shapes.append(f'<rect x="{LEFT}" y="{y - 11}" width="{ratio * scale:.0f}" height="13" fill="{colour}"/>')
            text(WIDTH - 12, y, f"{ratio:.2f}", ' text-anchor="end"')
    y += 10
    for line in (figures("memory", ("bytes a key over payload", "Bytes for each key beyond its payload:")),
                 figures("startup", ("resident MiB", "An empty server: MiB"), ("first PONG, s", "seconds to start"))):
        y += ROW
        text(12, y, line)
    (RESULTS / "chart.svg").write_text("\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y + 14}" '
        'font-family="sans-serif" font-size="13" fill="#222">',
        '<rect width="100%" height="100%" fill="#fff"/>', *shapes, "</svg>\n"]))


main()
