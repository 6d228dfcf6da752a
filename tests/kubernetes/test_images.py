"""Both Containerfiles, built by buildah on a stand-in for their base images, and run. See `make test-images`."""
import json
import os
import re
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import TestCase

from shell import attempt, run, wait_until

BUILD_SECONDS_MAX = 1800
LOOPBACK = "--client-address 127.0.0.1:0 --operations-address 127.0.0.1:0"
RUN = "buildah run --network host --cap-drop all"

# The node starts this as a child process. It gives the worker a pod's command, directories and sandbox.
LAUNCHER = """#!/bin/sh
sed -u 's|"directory":"[^"]*"|"directory":"/work"|; s|"is_pod":false|"is_pod":true|' |
  {run} --env HOME=/tmp/home -v {top}/work:/work -v {top}/home:/tmp/home {container} -- aiex "$@"
"""
NODE = """
workers = {{ launcher = "process", program = "{top}/launcher" }}
llm.provider = [{{ name = "scripted", dialect = "openai", base_url = "http://{provider}/v1" }}]
llm.route = [{{ model = "test", targets = ["scripted/test"] }}]
"""
# A signal reaches an orphan that has ended for as long as nobody reaps it.
WORK = """exec > report.txt 2>&1; echo "user $(id -u)"; mix test
echo 'int main(void) { return 0; }' | cc -xc -o native - && ./native && rm native && echo compiled C
orphan=$(sh -c 'sleep 0.2 & echo $!')
for _ in $(seq 50); do kill -0 $orphan || { echo reaped; break; }; sleep 0.1; done"""


def build(arguments: str) -> None:
    subprocess.run(f"buildah build --layers --pull-never --network host {arguments}", shell=True, check=True, timeout=BUILD_SECONDS_MAX)


class Images(TestCase):
    programs: Path

    @classmethod
    def setUpClass(cls) -> None:
        assert os.geteuid() == 0, "building and running the images needs root"
        cls.programs = Path(os.environ["AIEX_PROGRAMS"]).resolve()
        context = cls.enterClassContext(TemporaryDirectory())
        run(f"cp --parents node/console/assets/vendor/VERSIONS {context}")
        run(f"cp -r packaging {context}; install -s -D -t {context}/programs {cls.programs}/aiex{{,-node}}")
        # A store of its own, which leaves the machine's images alone and keeps Debian's packages for the next run.
        (store := Path(os.environ["AIEX_CACHE"], "images")).mkdir(exist_ok=True)
        (store / "storage.conf").write_text(f'[storage]\ndriver = "overlay"\ngraphroot = "{store}/store"\nrunroot = "{store}/run"\n')
        os.environ["CONTAINERS_STORAGE_CONF"] = str(store / "storage.conf")
        stand_in = "localhost/stand-in:" + run("cksum < tests/kubernetes/stand_in_image").split()[0]
        subprocess.run(["tests/kubernetes/stand_in_image", stand_in], check=True, timeout=BUILD_SECONDS_MAX)
        build(f"-f packaging/Containerfile -t node --build-arg BUILDER={stand_in} {context}")
        build(f"-f packaging/Containerfile.worker -t worker --build-arg AIEX=localhost/node --build-arg ELIXIR={stand_in} {context}")

    def test_the_node_gets_ready_and_has_its_sbom(self) -> None:
        container = self.container("node")
        [entrypoint] = json.loads(run(f"buildah inspect {container}"))["OCIv1"]["config"]["Entrypoint"]
        addresses = json.loads(self.start(f"{RUN} {container} -- {entrypoint} {LOOPBACK} --print-addresses"))
        wait_until("the node is ready", lambda: attempt(f"curl -f {addresses['operations']}/readyz").returncode == 0)
        sbom = run(f"cat $(buildah mount {container})/sbom.cdx.json")
        for name in ("libc6", "htmx.org", "uplot"):
            self.assertIn(f'"{name}"', sbom)

    def test_the_sidecar_answers_a_query(self) -> None:
        said = run(f"buildah run --network none --cap-drop all --env PGDATA=/tmp/data {self.container('worker')} -- sh -e", """
          initdb -U postgres -A trust -E UTF8 --locale C.UTF-8 --no-sync
          pg_ctl start -o "-h '' -k /tmp -c fsync=off"; psql -h /tmp -U postgres -Atc "select 'got ' || 6 * 7"; pg_ctl stop""")
        self.assertIn("got 42", said)

    def test_a_worker_does_a_task_and_its_orphans_are_reaped(self) -> None:
        top = Path(self.enterContext(TemporaryDirectory()))
        run(f"cd {top}; install /dev/stdin launcher; install -d -o 65532 work home; mix new shop",
            LAUNCHER.format(run=RUN, top=top, container=self.container("worker")))
        edit = {"path": "lib/shop.ex", "edits": [{"old": "Hello world.", "new": "Greets."}]}
        steps = [{"tool": {"name": "edit_file", "arguments": edit}},
                 {"tool": {"name": "run_command", "arguments": {"argv": ["sh", "-c", WORK]}}}, {"text": "Done."}]
        (top / "script.json").write_text(json.dumps({"conversations": [{"steps": [{"say": [step]} for step in steps]}]}))
        provider = self.start(f"{self.programs}/aiex-scripted-provider --script {top}/script.json --port 0")
        (top / "node.toml").write_text(NODE.format(top=top, provider=re.findall(r"127\.0\.0\.1:\d+", provider)[0]))
        addresses = json.loads(self.start(f"{self.programs}/aiex-node --config {top}/node.toml --data-dir {top}/node {LOOPBACK} "
                                          f"--bootstrap-token-file {top}/token --print-addresses"))
        run(f"""cd ~/shop; unset "${{!XDG_@}}"; PATH={self.programs}:$PATH
          aiex ask --background --model test work; aiex take session --wait --yes""",
            HOME=str(top), AIEX_ENDPOINT=addresses["client"], AIEX_TOKEN=(top / "token").read_text().strip())
        self.assertIn("Greets.", (top / "shop/lib/shop.ex").read_text())
        for words in ("user 65532", "1 test, 0 failures", "compiled C", "reaped"):
            self.assertIn(words, (top / "shop/report.txt").read_text())

    def container(self, image: str) -> str:
        name = run(f"buildah from --pull-never localhost/{image}").strip()
        self.addCleanup(run, f"buildah rm {name}")
        return name

    def start(self, command: str) -> str:
        """Runs a server until the test ends, and returns its first line."""
        server = self.enterContext(subprocess.Popen(f"exec timeout -k 30 600 {command}", shell=True, text=True,
                                                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE))
        self.addCleanup(server.terminate)
        assert server.stdout and (line := server.stdout.readline()), f"did not start: {command}"
        return str(line)
