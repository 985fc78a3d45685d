"""Adds a mail twice in a transaction that commits, and another in one that rolls back."""

import os

import psycopg
from job import add_mail

with psycopg.connect(os.environ["DATABASE_URL"]) as db:
    add_mail(db, "kept", "it's 100% ü")
    add_mail(db, "kept", "again")
    db.commit()

    add_mail(db, "dropped", "")
    db.rollback()
