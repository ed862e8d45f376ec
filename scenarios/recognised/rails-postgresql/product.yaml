name: Rails with pg
library: {files: [/connection_adapters/postgresql_adapter.rb], protocols: [postgresql]}
advice:
  - change: "Add `connect_timeout: 5` and `tcp_user_timeout: 5000` to Rails' `config/database.yml`."
    cost: A connection is then also given up when the network stalls for that long.
    helps: [dead-connection, dropped-connection, slow-connect]
  - change: "Call `ActiveRecord::Base.connection_handler.clear_all_connections!` after a read-only error."
    cost: The request that meets the error still fails.
    helps: [old-primary]
