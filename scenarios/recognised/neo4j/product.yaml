name: Neo4j
rank: 190
files:
  words: neo4j
  names: neo4j.conf
  keys: dbms.*
