"""Draws the chart of benchmarks/README.md from the committed reports. It measures nothing."""
import pathlib
import re

RESULTS = pathlib.Path(__file__).resolve().parent.parent / "results"
# The title of each group of bars, and for each bar its label, report and row.
GROUPS = {
    "One command at a time": [
        ("GET and SET, 500 clients", "unpipelined", "500"),
        ("GET and SET, 50 clients", "unpipelined", "50"),
        ("with the append log, 500 clients", "unpipelined", "500-log"),
        ("GET alone, from redis-benchmark", "get-set-valkey", "get-p1"),
        ("values of 100 KB, 50 clients", "unpipelined", "50-100k"),
        ("mixed sizes and TTLs, 500 clients", "latency-curve", "µs of CPU per request")],
    "In pipelines": [
        ("GET, 64 at a time", "get-set-valkey", "get-p64"),
        ("SET, 64 at a time", "get-set-valkey", "set-p64"),
        ("GET, 16 at a time", "get-set-valkey", "get-p16"),
        ("SET, 16 at a time", "get-set-valkey", "set-p16")],
}
WIDTH, LEFT, RIGHT, ROW = 720, 270, 60, 18
BETTER, LEVEL, WORSE = "#0072b2", "#999999", "#d55e00"


def read(report, case):
    """The other server of a report, and the median, lowest and highest ratio in a row of its first table."""
    text = (RESULTS / f"{report}.md").read_text()
    lines = re.search(r"(^\|.*\n)+", text, re.M).group().splitlines()
    head, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in lines)
    cell = next(cell for row in rows if row[0] == case for name, cell in zip(head, row) if name.endswith("ratio"))
    return re.search(r"versions: ([^,]+)", text)[1], [float(x) for x in re.findall(r"[0-9.]+", cell)]


def main():
    figures = {label: read(report, case) for bars in GROUPS.values() for label, report, case in bars}
    others = " and ".join(sorted({other for other, _ in figures.values()}))
    scale = (WIDTH - LEFT - RIGHT) / max(1, *(max(ratios) for _, ratios in figures.values()))
    shapes = []

    def text(x, y, words, style=""):
        shapes.append(f'<text x="{x:.0f}" y="{y}"{style}>{words}</text>')

    y = 24
    text(12, y, f"CPU time per command, relative to {others}. Shorter is better; the vertical line is a tie.")
    for title, bars in GROUPS.items():
        y += ROW + 10
        text(12, y, title, ' font-weight="bold"')
        for label, _, _ in bars:
            ratio, lowest, highest = figures[label][1]
            y += ROW
            colour = BETTER if ratio < 0.95 else WORSE if ratio > 1.05 else LEVEL
            text(LEFT - 8, y, label, ' text-anchor="end"')
            shapes.append(f'<rect x="{LEFT}" y="{y - 11}" width="{ratio * scale:.0f}" height="13" fill="{colour}"/>')
            shapes.append(f'<path d="M{LEFT + lowest * scale:.0f} {y - 4.5}H{LEFT + highest * scale:.0f}" stroke="#222"/>')
            text(WIDTH - 12, y, f"{ratio:.2f}", ' text-anchor="end"')
        shapes.append(f'<path d="M{LEFT + scale:.0f} {y + 6}v{-len(bars) * ROW - 3}" stroke="#222"/>')
    y += ROW + 10
    text(12, y, "Warm servers on one core; small values unless stated. Bars are medians; thin lines span all rounds.")
    (RESULTS / "chart.svg").write_text("\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y + 14}" '
        'font-family="sans-serif" font-size="13" fill="#222">',
        '<rect width="100%" height="100%" fill="#fff"/>', *shapes, "</svg>\n"]))


main()
