"""An operator that runs a Redis primary with replicas for each ReplicatedRedis. Only the operator fails over.

It has the habits of CloudNativePG: a webhook, a Lease, a generated password, bare pods, and a label that marks the primary.
"""

import base64
import hashlib
import json
import os
import secrets
import socket
import ssl
import subprocess
import threading
import time
from http.client import HTTPException, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

Json = dict[str, Any]

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
GROUP = "/apis/firedrill.test/v1"
LEASE = "/apis/coordination.k8s.io/v1/namespaces/operators/leases/redis-operator"
LEASE_SECONDS = 6
PORT = 6379
API = HTTPSConnection(
    os.environ["KUBERNETES_SERVICE_HOST"], timeout=3, context=ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
)


def call(method: str, path: str, body: Json | None = None) -> Json:
    """Returns an empty object if the API server reports a missing object or a conflict."""
    form = "strategic-merge-patch+json" if "webhook" in path else "merge-patch+json" if method == "PATCH" else "json"
    headers = {"Authorization": f"Bearer {(ACCOUNT / 'token').read_text()}", "Content-Type": f"application/{form}"}
    API.request(method, path, json.dumps(body).encode() if body else None, headers)
    response = API.getresponse()
    answer = json.load(response)
    if response.status >= 300 and response.status not in (404, 409):
        raise HTTPException(f"{method} {path}: {answer['message']}")
    return answer if response.status < 300 else {}


def shared_secret(namespace: str, name: str, kind: str, proposal: dict[str, str]) -> dict[str, str]:
    """Returns the values of a Secret, which are those of the pod that proposed them first."""
    path = f"/api/v1/namespaces/{namespace}/secrets"
    call("POST", path, {"metadata": {"name": name}, "type": f"kubernetes.io/{kind}", "stringData": proposal})
    return {key: base64.b64decode(value).decode() for key, value in call("GET", f"{path}/{name}")["data"].items()}


class Webhook(BaseHTTPRequestHandler):
    """Fills in the number of instances, without which the operator could not use a resource."""

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        default = {"op": "add", "path": "/spec/instances", "value": request["object"]["spec"].get("instances", 3)}
        patch = base64.b64encode(json.dumps([default]).encode()).decode()
        review["response"] = {"uid": request["uid"], "allowed": True, "patchType": "JSONPatch", "patch": patch}
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(review).encode())


def serve_webhook() -> None:
    names = "-subj /CN=webhook -addext subjectAltName=DNS:webhook.operators.svc"
    subprocess.run(f"openssl req -x509 -newkey ed25519 -nodes -keyout tls.key -out tls.crt {names}".split(), check=True)
    proposal = {name: Path(name).read_text() for name in ("tls.crt", "tls.key")}
    pair = shared_secret("operators", "webhook", "tls", proposal)
    Path("pair.pem").write_text("".join(pair.values()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("pair.pem")
    trust = {
        "name": "redis.firedrill.test",
        "clientConfig": {"caBundle": base64.b64encode(pair["tls.crt"].encode()).decode()},
    }
    call("PATCH", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/redis", {"webhooks": [trust]})
    server = ThreadingHTTPServer(("", 9443), Webhook)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def renew_lease(identity: str) -> bool:
    """Takes or renews the Lease, and returns whether this process leads. All nodes are assumed to have the same time."""
    lease = call("GET", LEASE)
    expired = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() - LEASE_SECONDS))
    if lease["spec"].get("holderIdentity") != identity and lease["spec"].get("renewTime", "") >= expired:
        return False
    lease["spec"] = {"holderIdentity": identity, "renewTime": time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())}
    return bool(call("PUT", LEASE, lease))


class Database:
    """The pods of one resource. Every decision is stored in its status first, so another leader can complete it."""

    def __init__(self, resource: Json) -> None:
        self.name = resource["metadata"]["name"]
        namespace = resource["metadata"]["namespace"]
        self.core = f"/api/v1/namespaces/{namespace}"
        self.path = f"{GROUP}/namespaces/{namespace}/replicatedredises/{self.name}"
        login = {"username": "default", "password": secrets.token_hex(12)}
        self.password = shared_secret(namespace, f"{self.name}-app", "basic-auth", login)["password"]
        service = {"selector": {"redis": self.name, "role": "primary"}, "ports": [{"port": PORT}]}
        call("POST", f"{self.core}/services", {"metadata": {"name": f"{self.name}-rw"}, "spec": service})
        self.primary_seen = time.monotonic()

    def reconcile(self, resource: Json) -> None:
        self.spec = resource["spec"]
        self.status = resource.get("status", {})
        self.revision = f"{self.spec['image']} {resource['metadata'].get('annotations', {}).get('restartedAt')}"
        pods = call("GET", f"{self.core}/pods?labelSelector=redis%3D{self.name}")["items"]
        self.pods = {pod["metadata"]["name"]: pod for pod in pods}
        names = [f"{self.name}-{number + 1}" for number in range(self.spec["instances"])]
        for name in sorted(set(names) - set(self.pods)):
            self.create(name)
        self.running = {name: info for name in self.pods if (info := self.replication(name))}
        if not self.status:
            self.record(currentPrimary=names[0], targetPrimary=names[0])
        if not self.settle_primary():
            return
        primary = self.status["currentPrimary"]
        for name in self.pods:
            self.assign_role(name, primary)
        if all(name == primary or self.follows(name, primary) for name in names):
            self.update(primary)
        else:
            self.record(phase="Degraded")

    def record(self, **fields: str) -> None:
        if any(self.status.get(key) != value for key, value in fields.items()):
            print(self.name, fields, flush=True)
            self.status = call("PATCH", f"{self.path}/status", {"status": fields})["status"]

    def create(self, name: str) -> None:
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        call("POST", f"{self.core}/persistentvolumeclaims", {"metadata": {"name": name}, "spec": claim})
        # A server knows only the hash of its password, and refuses writes until the operator has given it a role.
        digest = hashlib.sha256(self.password.encode()).hexdigest()
        options = "--appendonly yes --repl-diskless-sync-delay 0 --replicaof 127.0.0.1 1"
        server = f"redis-server {options} --user default on '#{digest}' allkeys allchannels allcommands"
        container = {
            "name": "redis",
            "image": self.spec["image"],
            "command": ["sh", "-c", f"echo 0x31 > /proc/self/coredump_filter && exec {server}"],
            "readinessProbe": {"tcpSocket": {"port": PORT}, "periodSeconds": 2},
            "volumeMounts": [{"name": "data", "mountPath": "/data"}],
        }
        apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"redis": self.name}}}
        spec = {
            "containers": [container],
            "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}],
            "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}},
        }
        metadata = {"name": name, "labels": {"redis": self.name}, "annotations": {"revision": self.revision}}
        call("POST", f"{self.core}/pods", {"metadata": metadata, "spec": spec})

    def address(self, name: str) -> str:
        return str(self.pods[name]["status"].get("podIP", ""))

    def send(self, name: str, *commands: str) -> str:
        with socket.create_connection((self.address(name), PORT), timeout=1) as connection:
            connection.sendall("".join(f"{it}\r\n" for it in (f"AUTH {self.password}", *commands, "QUIT")).encode())
            return connection.makefile().read()

    def replication(self, name: str) -> dict[str, str]:
        """Returns the fields of `INFO replication`, or none for a server that is down or is being deleted."""
        if not self.address(name) or "deletionTimestamp" in self.pods[name]["metadata"]:
            return {}
        try:
            return dict(line.split(":", 1) for line in self.send(name, "INFO replication").split() if ":" in line)
        except OSError:
            return {}

    def follows(self, name: str, primary: str) -> bool:
        info = self.running.get(name, {})
        return info.get("master_host") == self.address(primary) and info["master_link_status"] == "up"

    def settle_primary(self) -> bool:
        """Advances a failover or a switchover, and returns whether the current primary is in place."""
        current = self.status["currentPrimary"]
        target = self.status["targetPrimary"]
        info = self.running.get(current, {})
        if info.get("master_failover_state", "no-failover") != "no-failover":
            return False
        if info.get("role") == "master":
            self.primary_seen = time.monotonic()
            if target == current or not self.follows(target, current):
                return True
            self.send(current, f"FAILOVER TO {self.address(target)} {PORT} TIMEOUT 3000")
            return False
        if target == current or target not in self.running:
            if not self.running or time.monotonic() - self.primary_seen < self.spec["failover"]["delay"]:
                return False
            target = max(self.running, key=lambda it: (int(self.running[it]["master_repl_offset"]), it == current))
            self.record(targetPrimary=target, phase="Failing over")
        self.send(target, f"CONFIG SET masterauth {self.password}", "REPLICAOF NO ONE")
        self.record(currentPrimary=target)
        return True

    def assign_role(self, name: str, primary: str) -> None:
        role = "primary" if name == primary else "replica"
        if self.pods[name]["metadata"]["labels"].get("role") != role:
            call("PATCH", f"{self.core}/pods/{name}", {"metadata": {"labels": {"role": role}}})
        if name != primary and name in self.running and self.running[name].get("master_host") != self.address(primary):
            self.send(name, f"CONFIG SET masterauth {self.password}", f"REPLICAOF {self.address(primary)} {PORT}")

    def update(self, primary: str) -> None:
        """Replaces one outdated replica of a healthy database. An outdated primary first becomes a replica."""
        outdated = [
            name for name, pod in self.pods.items() if pod["metadata"]["annotations"]["revision"] != self.revision
        ]
        self.record(phase="Updating" if outdated else "Healthy")
        if replicas := [name for name in outdated if name != primary]:
            call("DELETE", f"{self.core}/pods/{replicas[0]}")
        elif outdated:
            self.record(targetPrimary=min(name for name in self.pods if name != primary))


def main() -> None:
    serve_webhook()
    identity = f"{socket.gethostname()}-{secrets.token_hex(4)}"
    databases: dict[str, Database] = {}
    while True:
        try:
            if renew_lease(identity):
                for resource in call("GET", f"{GROUP}/replicatedredises").get("items", []):
                    uid = resource["metadata"]["uid"]
                    if uid not in databases:
                        databases[uid] = Database(resource)
                    databases[uid].reconcile(resource)
        except (OSError, HTTPException) as error:
            print(error, flush=True)
            API.close()
        time.sleep(1)


if __name__ == "__main__":
    main()
