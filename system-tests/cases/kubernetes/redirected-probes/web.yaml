# An addition to single.yaml. /to/PATH redirects to /PATH, /away to another host, and /STATUS answers with that status.
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: web
      image: firedrill.test/python:3
      command:
        - python3
        - -uc
        - |
          from http.server import BaseHTTPRequestHandler, HTTPServer

          class Page(BaseHTTPRequestHandler):
              def do_GET(self) -> None:
                  last = self.path.split("/")[-1]
                  is_final = self.path == f"/{last}" and last.isdigit()
                  self.send_response(int(last) if is_final else 302)
                  self.send_header("Location", "http://other.invalid/503" if last == "away" else f"/{last}")
                  self.end_headers()

          HTTPServer(("", 8000), Page).serve_forever()
      startupProbe: {httpGet: {path: /away, port: 8000}, periodSeconds: 2, failureThreshold: 10}
      readinessProbe: {httpGet: {path: /to/200, port: 8000}, periodSeconds: 2}
