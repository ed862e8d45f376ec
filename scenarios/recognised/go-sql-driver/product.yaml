name: go-sql-driver/mysql
library: {texts: [github.com/go-sql-driver/mysql], protocols: [mysql]}
advice:
  - change: "Add `rejectReadOnly=true` to the data source name of go-sql-driver/mysql."
    cost: A write in a read-only transaction is then repeated on new connections before it fails.
    helps: [old-primary]
  - change: "Call `SetConnMaxLifetime` with less than your gateway's idle timeout, and add `timeout`, `readTimeout` and `writeTimeout` to the data source name."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
