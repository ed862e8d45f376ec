name: HikariCP
library: {texts: [com/zaxxer/hikari, HikariCP-], protocols: [postgresql, mysql]}
advice:
  - change: "Give HikariCP a `connectionTestQuery` that needs the primary, such as `select 1 from TABLE where 1=2 for update`, and set the system property `com.zaxxer.hikari.aliveBypassWindowMs` to 0."
    cost: Each use of a connection then costs another query.
    helps: [old-primary]
  - change: "Give the JDBC driver a `socketTimeout` and a `connectTimeout`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Set `networkaddress.cache.ttl` to 5 in `java.security`. It is a security property, so `-D` does not set it."
    cost: Java then resolves names more often.
    helps: [old-address]
