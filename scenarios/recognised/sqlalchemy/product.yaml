name: SQLAlchemy
library: {files: [/sqlalchemy/], protocols: [postgresql, mysql]}
advice:
  - change: "Give SQLAlchemy's `create_engine` `pool_pre_ping=True` and a `pool_recycle` below your RTO."
    cost: Each connection is then reopened that often.
    helps: [old-primary, dropped-connection]
