name: Elasticsearch or OpenSearch
rank: 160
files:
  words: elasticsearch opensearch
  names: elasticsearch.y* opensearch.y*
  keys: discovery.seed_hosts cluster.initial_*
