"""One loopback server stands in for STS, both metadata services, a proxy and Bedrock. usage: aws_role.py AIEX_NODE"""

import http.client
import json
import re
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

SECRET, TOKEN, EXPIRY = "test-secret", "test-token", "2099-01-01T00:00:00Z"
issued, signed = [], []


class Aws(BaseHTTPRequestHandler):
    def answer(self, text, status=200):
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("x-aws-ec2-metadata-token-ttl-seconds", "600")
        self.end_headers()
        self.wfile.write(text.encode())

    def do_PUT(self):
        self.answer("metadata-token")

    def do_GET(self):
        assert self.path.startswith("/"), "credentials were asked for through the proxy"
        name = self.path.rsplit("/", 1)[1]
        if name not in ("instance", "container"):
            return self.answer("instance", 404 if name else 200)
        issued.append(name)
        self.answer(json.dumps({"AccessKeyId": name, "SecretAccessKey": SECRET, "Token": TOKEN, "Expiration": EXPIRY}))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        if b"WebIdentityToken=pod-identity" in body:
            issued.append("web")
            fields = {"AccessKeyId": "web", "SecretAccessKey": SECRET, "SessionToken": TOKEN, "Expiration": EXPIRY}
            text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
            for name in ("Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse"):
                text = f"<{name}>{text}</{name}>"
            return self.answer(text)
        key, names, given = re.search(r"=(\w+)/.*SignedHeaders=(\S+), Signature=(\w+)", self.headers["authorization"]).groups()
        request = AWSRequest("POST", url + self.path, {name: self.headers[name] for name in names.split(";")}, body)
        request.context["timestamp"] = self.headers["x-amz-date"]
        auth = SigV4Auth(Credentials(key, SECRET), "bedrock-mantle", "eu-west-1")
        assert given == auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request)
        assert request.headers["x-amz-security-token"] == TOKEN and "x-api-key" not in self.headers
        signed.append(key)
        reply = {"id": "1", "type": "message", "role": "assistant", "model": "m", "stop_reason": "end_turn"}
        self.answer(json.dumps(reply | {"content": [{"type": "text", "text": "Signed."}], "usage": {"input_tokens": 1, "output_tokens": 1}}))


def answers(variables):
    """Of a call that is passed on, and of one that is translated."""
    with tempfile.TemporaryDirectory() as home:
        Path(home, "identity").write_text("pod-identity")
        Path(home, "node.toml").write_text(f"""
            [[llm.provider]]
            name = "bedrock"
            dialect = "anthropic"
            base_url = "{url}/anthropic"
            aws = {{region = "eu-west-1", service = "bedrock-mantle"}}
            [[llm.route]]
            model = "m"
            targets = ["bedrock/m"]
        """)
        # No default address of AWS's is left for the node to ask.
        here = dict.fromkeys(["AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_ENDPOINT_URL", "HTTPS_PROXY", "HTTP_PROXY"], url)
        words = "--config node.toml --data-dir data --bootstrap-token-file token --print-addresses"
        words += " --client-address 127.0.0.1:0 --operations-address 127.0.0.1:0"
        with subprocess.Popen([sys.argv[1], *words.split()], cwd=home, env=here | variables | {"HOME": home}, stdout=subprocess.PIPE) as node:
            try:
                client = http.client.HTTPConnection(json.loads(node.stdout.readline())["client"], timeout=60)
                for path in ("/v1/messages", "/v1/chat/completions"):
                    body = json.dumps({"model": "m", "max_tokens": 9, "messages": [{"role": "user", "content": "Grüß dich"}]})
                    client.request("POST", path, body, {"authorization": "Bearer " + Path(home, "token").read_text().strip()})
                    yield client.getresponse().read().decode()
            finally:
                node.kill()


server = ThreadingHTTPServer(("127.0.0.1", 0), Aws)
url = f"http://127.0.0.1:{server.server_port}"
threading.Thread(target=server.serve_forever, daemon=True).start()
for source, variables in {
    "instance": {},
    "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": url + "/container"},
    "web": {"AWS_WEB_IDENTITY_TOKEN_FILE": "identity", "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/aiex"},
}.items():
    said = list(answers(variables))
    assert all("Signed." in it for it in said), (source, said)
    assert (issued.count(source), signed.count(source)) == (1, 2), (issued, signed)
said = list(answers({"AWS_EC2_METADATA_DISABLED": "true"}))
assert "AWS credentials" in said[0] and len(signed) == 6, said
print(said[0])
