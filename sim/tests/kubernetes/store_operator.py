"""An operator that keeps one Redis pod for each Store. Its webhook makes that Redis durable, and its `exec` admits clients."""

import base64
import json
import ssl
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from kubernetes import client, config
from kubernetes.stream import stream


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class Webhook(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        patch = [{"op": "add", "path": "/spec/containers/0/args", "value": ["--appendonly", "yes"]}]
        uid = review.pop("request")["uid"]
        review["response"] = {"uid": uid, "allowed": True, "patchType": "JSONPatch", "patch": encoded(json.dumps(patch))}
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(review).encode())


def serve_webhook():
    name = "-subj /CN=operator -addext subjectAltName=DNS:operator.default.svc"
    subprocess.run(f"openssl req -x509 -newkey ed25519 -nodes -keyout key -out certificate {name}".split(), check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("certificate", "key")
    server = ThreadingHTTPServer(("", 9443), Webhook)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    trust = [{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": encoded(Path("certificate").read_text())}]
    client.AdmissionregistrationV1Api().patch_mutating_webhook_configuration("stores", trust)


def pod_of(store):
    container = {
        "name": "redis",
        "image": store["spec"]["image"],
        "command": ["redis-server"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    return {
        "metadata": {"name": store["metadata"]["name"], "labels": {"app": "store"}},
        "spec": {"containers": [container], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
    }


def admit_clients(name):
    command = ["redis-cli", "config", "set", "protected-mode", "no"]
    output = stream(client.CoreV1Api().connect_get_namespaced_pod_exec, name, "default", command=command, stdout=True)
    assert output in ("OK\n", ""), output


config.load_incluster_config()
serve_webhook()
core, custom = client.CoreV1Api(), client.CustomObjectsApi()
while True:
    try:
        for store in custom.list_namespaced_custom_object("firedrill.test", "v1", "default", "stores")["items"]:
            name = store["metadata"]["name"]
            pods = core.list_namespaced_pod("default", field_selector=f"metadata.name={name}").items
            if not pods:
                core.create_namespaced_pod("default", pod_of(store))
            elif pods[0].status.phase == "Running":
                admit_clients(name)
    except client.ApiException as error:
        print(error.body, flush=True)
    time.sleep(2)
