"""Usage: migrate.py RELEASE. Generates and applies the migration to a release of store/models.py.

The PG* variables select the server and the role. Migrations are kept in the working directory.
"""
import os
import sys
from pathlib import Path

import django
from django.conf import settings
from django.core.management import call_command

release = int(sys.argv[1])
sys.path.append(os.getcwd())
os.makedirs("store_migrations", exist_ok=True)
Path("store_migrations/__init__.py").touch()
contrib = ["contenttypes", "auth", "sessions"] if release >= 2 else []
settings.configure(
    RELEASE=release,
    INSTALLED_APPS=["store", *(f"django.contrib.{name}" for name in contrib)],
    MIGRATION_MODULES={"store": "store_migrations"},
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "shop"}},
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
)
django.setup()
call_command("makemigrations", "store")
call_command("migrate")
