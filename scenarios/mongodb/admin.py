"""Does what an operator would type into mongosh: `initiate` or `step-down`. Firedrill fills in the templates."""

import sys
import time

import pymongo

MEMBERS = "{% for member in db %}{{ member.name }} {% endfor %}"
ELECTION_TIMEOUT_MS = int("{{ election_timeout_ms }}")

admin = pymongo.MongoClient("localhost", directConnection=True).admin
if sys.argv[1] == "initiate":
    members = [{"_id": number, "host": host} for number, host in enumerate(MEMBERS.split())]
    settings = {"electionTimeoutMillis": ELECTION_TIMEOUT_MS}
    admin.command("replSetInitiate", {"_id": "drill", "members": members, "settings": settings})
    while "primary" not in admin.command("hello"):
        time.sleep(0.2)
else:
    admin.command("replSetStepDown", 60)
