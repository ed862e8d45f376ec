# The image supplies only the users and the C library. The programs are those of the machine.
x-mongo: &mongo
  image: redis:7
  restart: always
  volumes: ["${SERVERS:-/servers}/mongodb:/opt/mongodb:ro", "/usr:/usr:ro"]
  entrypoint: [sh, -c]
  command:
    - |
      echo SharedKeyOfTheMembers > /tmp/key && chmod 400 /tmp/key
      exec /opt/mongodb/bin/mongod --replSet shop --bind_ip_all --dbpath /data --keyFile /tmp/key --wiredTigerCacheSizeGB 0.25
services:
  m1:
    <<: *mongo
    environment: {MONGO_INITDB_ROOT_USERNAME: admin, MONGO_INITDB_ROOT_PASSWORD: first-secret}
    configs: [initiate.py]
  m2: *mongo
  m3: *mongo
  voter: *mongo
x-firedrill:
  set_up: [m1 /usr/bin/python3 /initiate.py]
configs:
  initiate.py:
    content: |
      import os, time, pymongo
      admin = pymongo.MongoClient("localhost", directConnection=True).admin
      # Only a client on the primary's own machine may create the first user, so no other member may win the first election.
      members = [
          {"_id": n, "host": host, "arbiterOnly": host == "voter", "priority": int(host == "m1")}
          for n, host in enumerate(["m1", "m2", "m3", "voter"])
      ]
      admin.command("replSetInitiate", {"_id": "shop", "members": members})
      while not admin.command("hello")["isWritablePrimary"]:
          time.sleep(0.5)
      password = os.environ["MONGO_INITDB_ROOT_PASSWORD"]
      admin.command("createUser", "admin", pwd=password, roles=["root"])
      admin = pymongo.MongoClient("localhost", directConnection=True, username="admin", password=password).admin
      config = admin.command("replSetGetConfig")["config"]
      config["version"] += 1
      for member in config["members"]:
          member["priority"] = int(not member["arbiterOnly"])
      admin.command("replSetReconfig", config)
