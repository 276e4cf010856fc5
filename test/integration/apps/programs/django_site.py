"""A Django site: `migrate` makes and runs the migrations of this release, and `serve` runs it under gunicorn."""
import os
import pathlib
import sys
import urllib.parse

sys.dont_write_bytecode = True
sys.path[:0] = [os.path.dirname(__file__), os.getcwd()]

import django
from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from gunicorn.app import wsgiapp

url = urllib.parse.urlsplit(os.environ["URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": url.path[1:], "USER": url.username, "PASSWORD": url.password, "HOST": url.hostname, "PORT": url.port,
            "OPTIONS": dict(urllib.parse.parse_qsl(url.query))}
if not settings.configured:
    settings.configure(SECRET_KEY="shop", ALLOWED_HOSTS=["*"], ROOT_URLCONF="shop.views", MIGRATION_MODULES={"shop": "shop_migrations"},
                       DEFAULT_AUTO_FIELD="django.db.models.BigAutoField", INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "shop"],
                       DATABASES={"default": {**database, **eval("{" + os.environ["SETTINGS"] + "}")}})
    django.setup()
application = get_wsgi_application()

if __name__ == "__main__" and sys.argv[1] == "migrate":
    pathlib.Path("shop_migrations").mkdir(exist_ok=True)
    pathlib.Path("shop_migrations/__init__.py").touch()
    call_command("makemigrations", "shop")
    call_command("migrate")
    django.apps.apps.get_model("shop.Product").objects.get_or_create(name="tea")
elif __name__ == "__main__":
    sys.argv = ["gunicorn", "--bind", f"127.0.0.1:{os.environ['PORT']}", "--workers", "2", "--worker-tmp-dir", ".", "django_site"]
    wsgiapp.run()
