#!/usr/bin/env python3
"""The manual's site in Chromium, opened from a folder. MAINSTAY_PICTURES=DIR keeps screenshots."""
import os
import unittest

import built
import browser

FIRST_RESULTS = "return [...document.querySelectorAll('.md-search-result__item')].slice(0, 3).map(item => item.querySelector('a').href.split(/[?#]/)[0])"


class FromAFolder(unittest.TestCase):
    def setUp(self):
        self.b = self.enterContext(browser.Browser())

    def open(self, page):
        self.b.open((built.site() / page).as_uri())

    def picture(self, name):
        if folder := os.environ.get("MAINSTAY_PICTURES"):
            self.b.picture(os.path.join(folder, f"manual-{name}.png"))

    def test_the_search_answers(self):
        self.open("docs/BACKUP.html")
        self.b.click(".md-search__input")
        for question, page in built.questions().items():
            self.b.run("const box = document.querySelector('.md-search__input'); box.value = ''; box.dispatchEvent(new KeyboardEvent('keyup'))")
            self.b.wait("no results", lambda: not self.b.run(FIRST_RESULTS), 60)
            self.b.press(question)
            self.b.wait(f"{page} for '{question}'", lambda: (built.site() / page).as_uri() in self.b.run(FIRST_RESULTS), 60)
        self.picture("search")
        self.assertEqual(self.b.problems(), [])

    def test_pages_fit_a_phone_and_follow_the_dark_mode(self):
        for size, dark in ((browser.WIDE, False), (browser.NARROW, True)):
            self.b.look(size, dark)
            for page in ("index", "docs/DISASTER_RECOVERY", "docs/TUTORIAL", "docs/CONFIGURATION", "source/lib/election/table.cc"):
                self.open(f"{page}.html")
                self.assertEqual(self.b.run("return document.body.dataset.mdColorScheme"), "slate" if dark else "default")
                self.assertLessEqual(self.b.run("return document.documentElement.scrollWidth"), size[0], page)
                self.assertEqual(self.b.run("return [...document.images].filter(image => !image.naturalWidth).map(image => image.src)"), [])
                self.picture(f"{os.path.basename(page)}-{size[0]}")
        self.assertEqual(self.b.problems(), [])


if __name__ == "__main__":
    built.main(browser.missing())
