"""What all histories share: a node, its provider, and what is costly to make for each."""
import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Lock

from developer import Developer
from history import Dependency, Start
from programs import running, temporary_folder
from provider import Provider, serving
from repository import ENVIRONMENT, Repository
from shop import BROKEN, LOCK, RAISED, USUAL, Shape, Tree, post, project, shaped, write_tree

NODE_CONFIG = """
[[llm.provider]]
name = "queued"
dialect = "openai"
base_url = "http://127.0.0.1:{port}/v1"

[[llm.route]]
model = "demo"
targets = ["queued/demo"]
"""
# Only a command with a host may fetch. Nothing connects to this one: the dependency is in a folder.
HOST = "packages.example.test:443"


class Stage:
    def __init__(self, programs: Path, folder: Path, provider: Provider, endpoint: str) -> None:
        self.program = programs / "aiex"
        self.folder = folder
        self.provider = provider
        self.settings = {"AIEX_ENDPOINT": endpoint, "AIEX_TOKEN": f"file:{folder / 'token'}", "AIEX_MODEL": "demo"}
        vendored = {f"vendor/post/{path}": content for path, content in post(USUAL).items()}
        self.trees: dict[Start, Tree] = {
            Dependency.NONE: project(None), Dependency.PATH: project('path: "vendor/post"') | vendored}
        self.trees |= {shape: shaped(shape) for shape in Shape if shape is not Shape.PLAIN}
        self.updated_locks: dict[Dependency, Tree] = {}
        self.publish(Dependency.GIT_HARMLESS, RAISED)
        self.publish(Dependency.GIT_BREAKING, BROKEN)
        self.recording = Lock()
        self.states: dict[Start, Path] = {}
        self.scripts: list[Path] = []
        self.scripts = list(self.recorded(Dependency.NONE).glob("sandbox/home/*-aiex.exs-*"))
        assert self.scripts, "the compiled scripts of the VM were not found, so each history would compile them again"

    def developer(self, folder: Path, start: Start) -> Developer:
        """Returns a developer with the first tree, grants and the VM's compiled scripts, but no test map."""
        developer = Developer(self.program, folder, self.trees[start], self.settings)
        developer.aiex("create", "grant", "git").expect(0)
        if isinstance(start, Dependency) and start.fetched:
            config = f'read_outside = ["{self.folder / "upstream"}"]\n'
            write_tree(developer.home, {".config/aiex/config.toml": config.encode()})
            developer.aiex("create", "grant", "host", HOST).expect(0)
        home = developer.tools_state() / "sandbox/home"
        for private in (developer.tools_state(), home.parent, home):
            private.mkdir(mode=0o700, exist_ok=True)
        for script in self.scripts:
            shutil.copy2(script, home / script.name)
        return developer

    def give_map(self, developer: Developer, start: Start) -> None:
        """Copies the test map of the first tree. Before OTP 27 there is none."""
        for maps in self.recorded(start).glob("test-maps"):
            shutil.copytree(maps, developer.tools_state() / maps.name)

    def recorded(self, start: Start) -> Path:
        with self.recording:
            if start not in self.states:
                developer = self.developer(self.folder / start.name, start)
                developer.aiex("verify", "changes", "--all").expect(0)
                self.states[start] = developer.tools_state()
            return self.states[start]

    def publish(self, dependency: Dependency, fee: int) -> None:
        """Makes a repository with two versions, and a project that is locked to the first."""
        upstream = Repository(self.folder / "upstream" / dependency.name, post(USUAL))
        self.trees[dependency] = project(f'git: "{upstream.root}"') | lock(upstream)
        write_tree(upstream.root, post(fee))
        upstream.shell("git commit -am update")
        self.updated_locks[dependency] = lock(upstream)


@contextmanager
def staged(programs: Path) -> Iterator[Stage]:
    with temporary_folder() as folder, serving() as provider, (folder / "node.log").open("w") as log:
        (folder / "node.toml").write_text(NODE_CONFIG.format(port=provider.server_port))
        command = [str(programs / "aiex-node"), "--config", "node.toml", "--data-dir", str(folder / "node"),
                   "--client-address", "127.0.0.1:0", "--operations-address", "127.0.0.1:0",
                   "--bootstrap-token-file", str(folder / "token"), "--print-addresses"]
        with running(command, folder, ENVIRONMENT | {"HOME": str(folder)}, log.fileno()) as node:
            addresses = node.stdout.readline()
            assert addresses, f"the node did not start:\n{(folder / 'node.log').read_text()}"
            yield Stage(programs, folder, provider, json.loads(addresses)["client"])


def lock(upstream: Repository) -> Tree:
    commit = upstream.shell("git rev-parse HEAD").strip()
    return {LOCK: f'%{{\n  "post": {{:git, "{upstream.root}", "{commit}", []}},\n}}\n'.encode()}
