name: Django
library: {files: [/django/db/], protocols: [postgresql, mysql]}
advice:
  - change: "Call `django.db.close_old_connections()` before each task of a worker, and set `CONN_HEALTH_CHECKS` for requests."
    cost: A connection is then checked or opened more often.
    helps: [no-reconnect]
  - change: "Keep Django's `CONN_MAX_AGE` below your RTO."
    cost: Each connection is then reopened that often.
    helps: [old-primary]
