"""A real Keycloak with one realm, which differs from the defaults only as the recipe in docs/sign-on.md says."""
import json
import os
import secrets
import shutil
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

from browser import Browser
from processes import PATIENCE_SECONDS, running

START_SECONDS = 600
CLIENT = {
    "clientId": "aiex",
    "publicClient": True,
    "standardFlowEnabled": True,
    "redirectUris": ["http://127.0.0.1/callback"],
    "attributes": {"pkce.code.challenge.method": "S256", "oauth2.device.authorization.grant.enabled": "true"},
    "protocolMappers": [{
        "name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
        "config": {"claim.name": "groups", "full.path": "true", "id.token.claim": "true"},
    }],
}


@dataclass
class Keycloak:
    url: str
    password: str  # of every account

    def create_realm(self, *groups: str) -> str:
        """Returns the issuer."""
        self.call("POST", "", {"realm": "acme", "enabled": True, "groups": [{"name": name} for name in groups]})
        self.call("POST", "/acme/clients", CLIENT)
        return f"{self.url}/realms/acme"

    def create_user(self, name: str, *groups: str) -> str:
        """Returns the user's path, for `call`."""
        self.call("POST", "/acme/users", {
            "username": name, "firstName": name, "lastName": "Test", "email": f"{name}@example.com", "emailVerified": True,
            "enabled": True, "groups": groups, "credentials": [{"type": "password", "value": self.password}],
        })
        [user] = self.call("GET", f"/acme/users?exact=true&username={name}")
        return f"/acme/users/{user['id']}"

    def set_membership(self, user: str, group: str, is_member: bool) -> None:
        found = self.call("GET", f"/acme/group-by-path/{group}")
        self.call("PUT" if is_member else "DELETE", f"{user}/groups/{found['id']}")

    def offline_sessions(self, user: str) -> int:
        [client] = self.call("GET", "/acme/clients?clientId=aiex")
        return len(self.call("GET", f"{user}/offline-sessions/{client['id']}"))

    def sign_in(self, browser: Browser, url: str, name: str) -> None:
        """Gives the password and the device flow's consent, where Keycloak asks for them."""
        if 'name="password"' in browser.open(url):
            browser.submit('name="password"', username=name, password=self.password)
        if 'name="accept"' in browser.page:
            browser.submit('name="accept"', accept="Yes")

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Calls the admin API, each time with a new token: one lasts only a minute."""
        grant = {"grant_type": "client_credentials", "client_id": "test", "client_secret": self.password}
        token = json.loads(Browser().open(f"{self.url}/realms/master/protocol/openid-connect/token", grant))["access_token"]
        request = Request(f"{self.url}/admin/realms{path}", None if body is None else json.dumps(body).encode(),
                          {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}, method=method)
        with build_opener(ProxyHandler({})).open(request, timeout=PATIENCE_SECONDS) as response:
            return json.loads(response.read() or "null")


@contextmanager
def serving(installed: Path, folder: Path) -> Iterator[Keycloak]:
    """Runs a copy in `folder`, because Keycloak writes into its installation."""
    shutil.copytree(installed, folder)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    server = Keycloak(f"http://127.0.0.1:{port}", secrets.token_hex())
    environment = {name: os.environ[name] for name in ("PATH", "JAVA_HOME") if name in os.environ} | {
        "JAVA_OPTS_APPEND": f"-XX:TieredStopAtLevel=1 -XX:-UsePerfData -Djava.io.tmpdir='{folder}'",
        "KC_BOOTSTRAP_ADMIN_CLIENT_ID": "test",
        "KC_BOOTSTRAP_ADMIN_CLIENT_SECRET": server.password,
    }
    command = [f"{folder}/bin/kc.sh", "start", "--optimized", "--cache=local", f"--hostname={server.url}",
               "--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}"]
    with running(command, environment, folder / "log", "Listening on", START_SECONDS):
        yield server
