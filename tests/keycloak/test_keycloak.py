"""Sign-on of the real `aiex` and a real node at a real Keycloak. Run by `make test-keycloak`.

AIEX_PROGRAMS is the folder of both programs, and AIEX_KEYCLOAK the one given to tests/installers/keycloak.
"""
import atexit
import json
import os
import re
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from unittest import TestCase
from urllib.parse import urlencode

from browser import Browser
from keycloak import Keycloak, serving
from processes import PATIENCE_SECONDS, running, wait_until

PROGRAMS = Path(os.environ["AIEX_PROGRAMS"]).resolve()
MANUAL = Path(__file__).resolve().parents[2] / "docs/sign-on.md"
REFUSED = 3
SETTINGS = """client_id = "aiex"
token_ms = 10000
group = [{ name = "/elixir", roles = ["developer"], team = "backend" }, { name = "/audit", roles = ["auditor"] }]
"""


class Laptop:
    """An empty home from which `aiex` reaches the node."""

    def __init__(self, folder: Path, endpoint: str, **variables: str) -> None:
        self.home = Path(mkdtemp(dir=folder))
        self.environment = {"HOME": str(self.home), "PATH": os.defpath, "AIEX_ENDPOINT": endpoint} | variables

    def attempt(self, arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([f"{PROGRAMS}/aiex", *arguments.split()], env=self.environment, cwd=self.home,
                              input="", capture_output=True, text=True, timeout=PATIENCE_SECONDS)

    def run(self, arguments: str, code: int = 0) -> str:
        ran = self.attempt(arguments)
        assert ran.returncode == code, f"aiex {arguments} ended with {ran.returncode}:\n{ran.stdout}{ran.stderr}"
        return ran.stdout + ran.stderr

    def login(self, visit: Callable[[str], object], *options: str, code: int = 0) -> str:
        """Returns what `aiex login` prints after the link."""
        log = self.home / "login.log"
        with running([f"{PROGRAMS}/aiex", "login", *options], self.environment, log, "http://") as (process, url):
            visit(url)
            assert process.wait(PATIENCE_SECONDS) == code, f"aiex login ended with {process.returncode}:\n{log.read_text()}"
        return log.read_text().split(url)[1].strip()

    def renew(self) -> None:
        before = self.run("show token")
        wait_until("the token is renewed", lambda: self.run("show token") != before)

    def refusal(self) -> str:
        return wait_until("a renewal is refused", lambda: self.attempt("show token").stderr)


class SignOn(TestCase):
    folder: Path
    keycloak: Keycloak
    issuer: str
    endpoint: str
    admin: Laptop

    @classmethod
    def setUpClass(cls) -> None:
        stack = ExitStack()
        cls.addClassCleanup(stack.close)
        atexit.register(stack.close)  # unittest skips cleanups after Ctrl-C
        cls.folder = Path(stack.enter_context(TemporaryDirectory(prefix="aiex-keycloak-")))
        cls.keycloak = stack.enter_context(serving(Path(os.environ["AIEX_KEYCLOAK"], "server"), cls.folder / "keycloak"))
        cls.issuer = cls.keycloak.create_realm("elixir", "audit", "sales")

        [recipe] = re.findall(r"### Keycloak\n.*?```toml\n(.*?)```", MANUAL.read_text(), re.DOTALL)
        (cls.folder / "node.toml").write_text(re.sub(r'issuer = ".*?"', f'issuer = "{cls.issuer}"', recipe) + SETTINGS)
        command = [f"{PROGRAMS}/aiex-node", "--config=node.toml", f"--data-dir={cls.folder}/data", "--print-addresses",
                   f"--bootstrap-token-file={cls.folder}/token",
                   *(f"--{port}-address=127.0.0.1:0" for port in ("client", "operations"))]
        environment = {"HOME": str(cls.folder), "PATH": os.defpath}
        _, addresses = stack.enter_context(running(command, environment, cls.folder / "node.log", '{"client":'))
        cls.endpoint = json.loads(addresses)["client"]
        cls.admin = Laptop(cls.folder, cls.endpoint, AIEX_TOKEN=(cls.folder / "token").read_text().strip())

    def setUp(self) -> None:
        self.laptop = Laptop(self.folder, self.endpoint)
        self.browser = Browser()

    def login(self, name: str, *options: str, code: int = 0) -> str:
        return self.laptop.login(lambda url: self.keycloak.sign_in(self.browser, url, name), *options, code=code)

    def open_console(self, name: str) -> Browser:
        tab = Browser()
        tab.open(f"http://{self.endpoint}/console/usage")
        tab.submit("Sign in with your company account")
        self.keycloak.sign_in(self.browser, tab.link("Open your identity provider"), name)
        self.assertIn("Your usage", tab.submit("I have signed in"))
        return tab

    def test_a_browser_login_maps_groups_to_roles_and_a_team(self) -> None:
        self.keycloak.create_user("ana", "elixir", "sales")
        self.assertEqual(self.login("ana"), "logged in as ana@example.com (developer), team backend")
        self.laptop.run("list sessions")
        self.laptop.run("list keys", REFUSED)
        self.assertIn("ana@example.com", self.admin.run("list teams"))

    def test_the_realm_enforces_pkce(self) -> None:
        said = self.laptop.login(lambda url: self.browser.open(re.sub(r"&code_challenge[^&]*", "", url)), code=REFUSED)
        self.assertIn("Missing parameter: code_challenge", said)
        device = self.browser.open(f"{self.issuer}/protocol/openid-connect/auth/device", {"client_id": "aiex"})
        self.assertIn("Missing parameter: code_challenge", device)

    def test_a_device_login_is_renewed(self) -> None:
        self.keycloak.create_user("bob", "audit")
        self.assertEqual(self.login("bob", "--device"), "logged in as bob@example.com (auditor)")
        self.laptop.renew()
        self.laptop.run("list keys")

    def test_a_user_without_a_role_is_told_what_was_received(self) -> None:
        user = self.keycloak.create_user("cyd", "sales")
        self.assertIn('cyd@example.com is in no group that has a role in this cluster; groups in the claim "groups": "/sales"',
                      self.login("cyd", code=REFUSED))
        self.keycloak.set_membership(user, "sales", is_member=False)
        self.assertRegex(self.login("cyd", code=REFUSED), 'sent no claim "groups" for cyd@example.com.*claims received: .*email')

    def test_a_user_needs_a_verified_address(self) -> None:
        self.keycloak.call("PUT", self.keycloak.create_user("dee", "elixir"), {"emailVerified": False})
        self.assertIn("has not verified the address dee@example.com", self.login("dee", code=REFUSED))

    def test_a_user_needs_the_role_offline_access(self) -> None:
        roles = self.keycloak.create_user("eva", "elixir") + "/role-mappings/realm"
        self.keycloak.call("DELETE", roles, self.keycloak.call("GET", roles))
        self.assertIn("Offline tokens not allowed", self.login("eva", code=REFUSED))

    def test_a_renewal_follows_a_change_of_groups(self) -> None:
        user = self.keycloak.create_user("flo", "elixir")
        self.login("flo")
        self.keycloak.set_membership(user, "audit", is_member=True)
        self.keycloak.set_membership(user, "elixir", is_member=False)
        self.laptop.renew()
        self.laptop.run("list keys")
        self.assertNotIn("flo@example.com", self.admin.run("list teams"))

    def test_disabling_a_user_ends_the_login(self) -> None:
        user = self.keycloak.create_user("gus", "elixir")
        self.login("gus")
        self.keycloak.call("PUT", user, {"enabled": False})
        self.assertIn("User disabled", self.laptop.refusal())
        self.keycloak.call("PUT", user, {"enabled": True})
        self.assertIn("expired or was revoked", self.laptop.run("list sessions", REFUSED))

    def test_logout_revokes_the_login_at_keycloak_and_keeps_another(self) -> None:
        user = self.keycloak.create_user("hal", "elixir")
        other = Laptop(self.folder, self.endpoint)
        other.login(lambda url: self.keycloak.sign_in(Browser(), url, "hal"))
        self.login("hal")
        self.assertEqual(self.keycloak.offline_sessions(user), 2)
        self.assertEqual(json.loads(self.laptop.run("logout --json")), {"revoked": True, "revoked_at_provider": True})
        self.assertEqual(self.keycloak.offline_sessions(user), 1)
        self.laptop.run("list sessions", REFUSED)
        other.renew()

    def test_the_console_signs_in_renews_and_signs_out(self) -> None:
        user = self.keycloak.create_user("ida", "elixir")
        tab = self.open_console("ida")
        wait_until("the token expires", lambda: "Continue your login" in tab.open("/console/usage"))
        self.assertIn("Your usage", tab.submit("Continue your login"))
        self.assertEqual(self.keycloak.offline_sessions(user), 1)
        self.assertIn("Or paste a token", tab.submit("Sign out"))
        self.assertEqual(self.keycloak.offline_sessions(user), 0)

    def test_logins_from_one_keycloak_session_end_together(self) -> None:
        self.keycloak.create_user("joe", "elixir")
        # Another application starts the session: here Keycloak's own account page.
        query = urlencode({"client_id": "account", "response_type": "code", "redirect_uri": f"{self.issuer}/account/"})
        self.keycloak.sign_in(self.browser, f"{self.issuer}/protocol/openid-connect/auth?{query}", "joe")
        self.login("joe")
        tab = self.open_console("joe")
        self.laptop.renew()
        tab.submit("Sign out")
        self.assertIn("Offline user session not found", self.laptop.refusal())
