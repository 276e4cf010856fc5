#!/usr/bin/env python3
"""All dashboards in Perses' view in a real browser, beside a live cluster of each engine and after a failover of two of them.

MAINSTAY_PICTURES=DIR keeps what was seen; docs/images/dashboard.png is its postgresql.png."""
import os
import time
import unittest

import asking
import browser
import clusters
import viewer
from base import main

PICTURES = os.environ.get("MAINSTAY_PICTURES")
SIZE = (1440, 2060)
PANELS = """return Object.fromEntries([...document.querySelectorAll('[data-testid=panel]')].map(
    panel => [panel.querySelector('[id$=-title]').innerText, panel.querySelector('figure').innerText.split(/\\s+/).join(' ').trim()]))"""
# For each graph, whether it has pixels in the color of the marks.
MARKED = """return [...document.querySelectorAll('[data-testid=panel] canvas')].map(canvas => {
    const pixels = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data;
    return pixels.some((_, i) => i % 4 == 0 && pixels[i + 3] > 0 && [0xb0, 0x52, 0xd6].every((part, j) => Math.abs(pixels[i + j] - part) < 4))})"""


@unittest.skipIf(browser.missing(), browser.missing())
class Perses(asking.Case):
    def look(self, name, dashboard, expected, marks):
        """`expected`: {panel: a pattern of its text}."""
        b = self.browser
        b.open(self.viewer.url(dashboard, self.began, time.time()))
        titles = {p["spec"]["display"]["name"] for p in dashboard["spec"]["panels"].values()}
        graphs = sum(p["spec"]["plugin"]["kind"] == "TimeSeriesChart" for p in dashboard["spec"]["panels"].values())
        b.wait(f"{name} is drawn", lambda: b.run(MARKED) == [marks] * graphs and not b.count(".MuiSkeleton-root, .MuiCircularProgress-root"), asking.BOUND)
        if PICTURES:
            b.picture(os.path.join(PICTURES, f"{name}.png"))
        texts = b.run(PANELS)
        self.assertEqual(set(texts), titles)
        self.assertEqual([title for title, text in texts.items() if not text or "No data" in text], [])
        for title, pattern in expected.items():
            self.assertRegex(texts[title], pattern, f"{name}: {title}")
        self.assertEqual(b.count("[role=alert]"), 0, b.text())
        self.assertEqual([line for line in b.problems() if "/api/v1/" in line or "Uncaught" in line], [])

    def test_after_a_failover(self):
        viewer.bundle()  # before any cluster competes with it
        orders, carts, jobs = clusters.postgresql(self), clusters.redis(self), clusters.rabbitmq(self)
        orders.primary().archive("backup")
        self.watch(orders, orders.name)
        self.prometheus.scrape(carts, asking.NAMESPACE)
        self.prometheus.scrape(None, asking.NAMESPACE, [jobs], "jobs")
        self.eventually(lambda: bool(self.prometheus.query("count_over_time(up[5m]) > 15")), True)  # a past for the graphs

        former = orders.primary()
        primary = clusters.crash(orders, former)
        former.start()
        lost = carts.primary()
        cache = clusters.crash(carts, lost)
        orders.wait_ready(asking.BOUND)
        self.dashboard = "postgresql"
        self.expect({"Who is primary?": primary.name, "Could it fail over now?": "yes", "Unhealthy members": 0})
        settled = f'count_over_time((mainstay_failover_ready{{mainstay_io_cluster="orders", pod="{primary.name}"}} == 1)[5m:2s]) > 15'
        self.eventually(lambda: bool(self.prometheus.query(settled)), True)

        self.viewer = self.enterContext(viewer.Viewer(self.prometheus.url, self.prometheus.interval))
        self.browser = self.enterContext(browser.Browser(SIZE))
        self.look("postgresql", asking.rendered("perses", "postgresql", orders.name), {
            "Can it write?": "^yes$", "Who is primary?": f"^{primary.name}$", "Could it fail over now?": "^yes$", "Restorable up to (ago)": r"^[\d.]+ ?m?s",
            "Members": f"{former.name} replica yes", "Transactions per second": f"{primary.name} took over"}, marks=True)
        self.look("redis", asking.load("perses", "redis"), {
            "Who is primary?": f"^{cache.name}$", "Restorable up to (ago)": "^no backups$", "Unhealthy members": "^1$",
            "Problems": f"{lost.name} metrics Prometheus has no current metrics", "Members": f"{lost.name} unknown"}, marks=True)
        self.look("rabbitmq", asking.load("perses", "rabbitmq"), {"Can it take publishes?": "^yes$", "Could a node fail now?": "^no$"}, marks=False)
        self.look("fleet", asking.load("perses", "fleet"), {
            "Clusters": "^3$", "Cannot write": "^0$",
            "Each cluster": f"(?=.*orders postgresql yes {primary.name} yes)(?=.*carts redis yes {cache.name} )(?=.*jobs rabbitmq yes all nodes no definitions only)"},
            marks=True)


if __name__ == "__main__":
    main()
