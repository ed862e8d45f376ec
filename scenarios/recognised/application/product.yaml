# This advice applies to an application unless one of its client libraries has advice for the same clues.
name: Application
advice:
  - change: "Give the database's client a timeout for connecting, and one for each query or `TCP_USER_TIMEOUT`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Close a connection after a read-only error, or limit its lifetime to less than your RTO."
    cost: The application then connects more often.
    helps: [old-primary]
  - change: "Resolve the name of the database for each new connection."
    cost: The application then needs the DNS server for each name lookup.
    helps: [old-address]
  - change: "Open a new connection after an error."
    cost: A transaction that was open must then be retried.
    helps: [no-reconnect]
  - change: "Confirm a write only after the database has, and answer with an error otherwise."
    cost: Users then see the outage.
    helps: [confirmed-unsent]
