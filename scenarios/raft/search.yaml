detection: 2
rejoins: 8
recovery: 60
failover: 20 if data_nodes > 2
durable: true
linearizable: true
