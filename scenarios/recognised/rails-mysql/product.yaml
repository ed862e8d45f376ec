name: Rails with mysql2 or Trilogy
library: {files: [/connection_adapters/abstract_mysql_adapter.rb], protocols: [mysql]}
advice:
  - change: "Add `connect_timeout: 5`, `read_timeout: 5` and `write_timeout: 5` to Rails' `config/database.yml`."
    cost: A query that takes longer then fails too.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Call `ActiveRecord::Base.connection_handler.clear_all_connections!` after a read-only error."
    cost: The request that meets the error still fails.
    helps: [old-primary]
