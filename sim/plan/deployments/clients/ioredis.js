// A client on ioredis. MODE is `sentinel`, `cluster` or `single`; OPTIONS holds options of its connections as JSON.
const readline = require("readline");
const Redis = require("ioredis");

const { MODE, GROUP, USERNAME, PASSWORD, OPTIONS, SERVERS } = process.env;
const servers = SERVERS.split(",").map((server) => ({ host: server.split(":")[0], port: Number(server.split(":")[1]) }));
const options = { username: USERNAME || undefined, password: PASSWORD || undefined, ...JSON.parse(OPTIONS || "{}") };
const sentinelLogin = { sentinelUsername: process.env.SENTINEL_USERNAME, sentinelPassword: process.env.SENTINEL_PASSWORD };
const CAS = "if (redis.call('get', KEYS[1]) or '') ~= ARGV[1] then return 0 end redis.call('set', KEYS[1], ARGV[2]) return 1";
const clients = new Map();

function connect(node, port) {
  if (node) return new Redis({ host: node, port, ...options });
  if (MODE === "cluster") return new Redis.Cluster(servers, { redisOptions: options });
  if (MODE === "sentinel") return new Redis({ sentinels: servers, name: GROUP, ...sentinelLogin, ...options });
  return new Redis({ ...servers[0], ...options });
}

async function perform({ op, node, port, key, value, expected }) {
  // Without a listener, the library prints every error of a connection.
  if (!clients.has(node)) clients.set(node, connect(node, port).on("error", () => {}));
  const client = clients.get(node);
  switch (op) {
    case "read":
      return client.get(key);
    case "read_list":
      return client.lrange(key, 0, -1);
    case "cas":
      return (await client.eval(CAS, 1, key, expected ?? "", value)) === 1;
    case "append":
      await client.rpush(key, value);
      return null;
    case "write":
      await client.set(key, value);
      return null;
    case "remove":
      await client.del(key);
      return null;
  }
}

// The library waits without a limit by default. As an application would, the client gives up and sends its next command.
function inTime(operation) {
  let timer;
  const late = new Promise((_, reject) => (timer = setTimeout(reject, operation.timeout * 1000, "no answer in time")));
  return Promise.race([perform(operation), late]).finally(() => clearTimeout(timer));
}

async function serve() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    try {
      console.log("ok " + JSON.stringify(await inTime(JSON.parse(line))));
    } catch (error) {
      // No error is a certain refusal: the library may have sent the command once before it failed.
      console.log("unknown " + String(error).replace(/\s+/g, " "));
    }
  }
}

serve();
