# The manual's site. package/manual.py adds the folders, the version and the navigation, which it takes from docs/README.md.
site_name: Mainstay
use_directory_urls: false  # a browser opens no index.html for a folder on disk
strict: true
validation: {anchors: warn, absolute_links: warn, unrecognized_links: warn}
exclude_docs: "!.*"  # pages link to files in .github

theme:
  name: material
  font: false  # the default fonts come from Google
  icon: {logo: material/sail-boat}
  favicon: assets/icon.svg
  features: [navigation.tabs, navigation.footer, content.code.copy]
  palette:
    - media: (prefers-color-scheme)
      toggle: {icon: material/brightness-auto, name: Switch to light mode}
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/brightness-7, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/brightness-4, name: Follow the system}
extra_css: [assets/style.css]
extra:
  homepage: index.html
  polyfills: [assets/search.js]

plugins:
  - search:
      # Also at the punctuation of settings and commands, so that `lag` finds `backup.lag`.
      separator: '[\s\-,:;!?=\[\]()"`/]+|\.(?!\d)|&[lg]t;'

markdown_extensions:
  - tables
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences: {preserve_tabs: true}
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # as on GitHub
