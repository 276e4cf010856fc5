#!/usr/bin/env python3
"""The manual's site: its search answers people's questions, no link is dead, and it loads nothing from elsewhere."""
import json
import os
import re
import shutil
import string
import subprocess
import tempfile
import unittest
from pathlib import Path

import built
import manual
import manual_pages


def ask(*questions):
    return json.loads(subprocess.run(["node", built.HERE / "ask.js", built.site(), *questions], stdout=subprocess.PIPE, check=True, timeout=120).stdout)


class Site(unittest.TestCase):
    def test_each_question_finds_its_page_among_the_first_three(self):
        questions = built.questions()
        self.assertGreaterEqual(len(questions), 20)
        for question, pages in ask(*questions).items():
            with self.subTest(question):
                self.assertIn(questions[question], pages[:3], "put the question's words into the page's title or a heading")

    def test_options_and_parts_of_settings_are_found(self):
        found = ask("--accept-loss", "slot_wal_cap", "xyzzy")
        self.assertIn("docs/COMMANDS.html", found["--accept-loss"])
        self.assertIn("docs/CONFIGURATION.html", found["slot_wal_cap"])
        self.assertEqual(found["xyzzy"], [])

    def test_every_first_letter_finds_something(self):
        """A word that is in the search's automaton but not in its index fails every question that begins like it."""
        self.assertEqual([letter for letter, pages in ask(*string.ascii_lowercase, *string.digits).items() if not pages], [])

    def test_links_lead_to_its_files_and_nothing_is_loaded_from_elsewhere(self):
        files = {str(path) for path in built.site().rglob("*") if path.is_file()}
        self.assertIn(str(built.site() / "source/lib/election/table.cc.html"), files)
        for page in built.site().rglob("*.html"):
            for tag, target in set(re.findall(r'<(\w+)\s[^>]*?\b(?:href|src)="([^"#]+)', page.read_text(encoding="utf-8"))):
                if not (tag == "a" and re.match("https?:|mailto:", target)):
                    self.assertTrue(os.path.normpath(f"{page.parent}/{target}") in files, f"{page}: <{tag}> names {target}")
        for sheet in built.site().rglob("*.css"):
            self.assertEqual(re.findall(r"""@import|url\(['"]?(?:https?:|//)""", sheet.read_text(encoding="utf-8")), [], sheet)

    def test_pages_for_contributors_are_apart(self):
        users, contributors = map(json.dumps, manual_pages.navigation(manual_pages.sections(built.ROOT)))
        for page in ("FACTS", "THREADS", "SIMULATION", "TESTBED", "HACKING"):
            self.assertIn(f"docs/{page}.md", contributors)
            self.assertNotIn(f"docs/{page}.md", users)
        self.assertIn("docs/TUTORIAL.md", users)


class Pages(unittest.TestCase):
    def render(self, text, **more):
        """The article of a manual that has this one page."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="mainstay-pages-")))
        (root / "docs").mkdir()
        (root / "README.md").write_text("# Home\n")
        for name, content in {"README": "# All\n\n## For contributors\n\n[a](A.md)\n", "A": f"# A\n\n{text}\n", **more}.items():
            (root / f"docs/{name}.md").write_text(content)
        manual.build(root / "site", "1.2.3", root)
        return re.search(r"</h1>(.*)</article>", (root / "site/docs/A.html").read_text(), re.S)[1]

    def test_lists_and_tables_are_as_on_github(self):
        html = self.render("Steps:\n1. one\n\n   ```text\n   - code\n   ```\n2. two\n   - inner\n3. three\n\n"
                           "<!-- begin -->\n| head |\n|---|\n| `a\\|b` <c.d> \\<e> |\n<!-- end -->")
        self.assertEqual(" ".join(re.findall(r"<(/?(?:ol|ul|li|pre|td))\b", html)), "ol li pre /pre /li li ul li /li /ul /li li /li /ol td /td")
        self.assertIn("<code>a|b</code> &lt;c.d&gt; &lt;e&gt;", html)

    def test_what_would_be_dead_or_hidden_is_refused(self):
        for text, more, error in (("[x](../gone.cc)", {}, "A.md links to gone.cc"), ("[x](../../outside)", {}, "not in the repository"),
                                  ("[x](README.md#gone)", {}, "anchor '#gone'"), ("", {"B": "# B\n"}, "would lack .*B.md")):
            with self.subTest(error), self.assertRaisesRegex(RuntimeError, error):
                self.render(text, **more)


if __name__ == "__main__":
    built.main("" if shutil.which("node") else "no Node.js here: `./dev setup` installs it")
