about: RabbitMQ with 3 nodes and one quorum queue, with publisher confirms
warnings:
  - a leader that is isolated keeps its role but can confirm nothing, so long-cut shows two primaries without a lost write
unsafe_settings:
  drill: long-cut
  changes:
    story: A client that publishes without confirms loses what it sends to a node that is isolated.
    system: {programs: {settings: {confirms: false}}}
