# Adds an application to examples/compose. It asks no sentinel, and so stays on the first primary.
x-firedrill: {drills: {application_within: 90s}}
services:
  app:
    image: firedrill.test/libraries:1
    command:
      - node
      - -e
      - |
        const db = new (require("/node_modules/ioredis"))({host: "redis-1"});
        const count = (_, response) => db.incr("visits").catch(() => response.statusCode = 500).then(() => response.end());
        require("http").createServer(count).listen(8000);
