# cluster/site runs MkDocs with this file. hooks.py supplies the pages and the navigation.
site_name: Tally
docs_dir: ../../docs
use_directory_urls: false # a browser does not open index.html for a folder on disk
theme:
  name: null
  custom_dir: theme
  static_templates: [search.html]
plugins: [] # the search plugin needs a web server
hooks: [hooks.py]
