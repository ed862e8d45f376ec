"""Does what an operator would type into mongosh: `initiate` or `step-down`. Firedrill fills in the templates."""

import sys

import pymongo

MEMBERS = "{% for member in db %}{{ member.name }} {% endfor %}".split()
ELECTION_TIMEOUT_MS = int("{{ election_timeout_ms }}")

admin = pymongo.MongoClient("localhost", directConnection=True).admin
if sys.argv[1] == "initiate":
    members = [{"_id": number, "host": host} for number, host in enumerate(MEMBERS)]
    settings = {"electionTimeoutMillis": ELECTION_TIMEOUT_MS}
    admin.command("replSetInitiate", {"_id": "drill", "members": members, "settings": settings})
else:
    admin.command("replSetStepDown", 60)
