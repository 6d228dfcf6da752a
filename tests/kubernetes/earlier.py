"""A cluster that release 0.1.0 founded. One of today's cannot go back to it: its feature level is too high."""
import json
import os
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from secrets import token_hex
from unittest.mock import patch

from release import STATE, disk_of, wait_until_whole
from shell import ROOT, manual, run

CHART = STATE / "earlier-chart"
VALUES = STATE / "before-earlier.yaml"


@contextmanager
def cluster() -> Iterator[None]:
    """Takes the place of the release; afterwards that is installed anew, empty, with its values and its Secret."""
    remove()
    with patch.dict(os.environ, AIEX_TOKEN=found()):
        run(f"helm upgrade aiex {CHART} --reuse-values --set replicas=3 && kubectl rollout status statefulset/aiex")
        wait_until_whole()
        yield
    remove()
    run(f"kubectl delete secret earlier && helm install aiex ./helm -f {VALUES} --wait")
    wait_until_whole()


def remove() -> None:
    manual("runbooks/restore", "Remove the old cluster", VALUES=str(VALUES))


def found() -> str:
    """Starts the first pod alone, and returns the administrator's token."""
    write_chart()
    run(f"""kubectl create secret generic earlier --from-literal cluster-secret={token_hex(32)}
      helm install aiex {CHART} -f {VALUES} --set image.tag=earlier,replicas=1,secrets.create=false,secrets.name=earlier --wait""")
    # 0.1.0 makes these itself; today's chart takes them from the Secret.
    disk = disk_of("data-aiex-0")
    made = {"master-key": (disk / "node/keys/master.key").read_bytes().hex(), "first-token": (disk / "first-token").read_text().strip()}
    run("kubectl patch secret earlier --patch-file /dev/stdin", json.dumps({"stringData": made}))
    return made["first-token"]


def write_chart() -> None:
    """0.1.0 had no chart: it gets this one without the settings that came later, and founds when it has nobody to join."""
    shutil.copytree(ROOT / "helm", CHART, ignore=shutil.ignore_patterns("values.schema.json"))
    for name, pattern, replacement in [
        ("statefulset", r".*(CLIENT_ADVERTISE|FOUNDER|MASTER_KEY|FIRST_TOKEN|CLUSTER__REPLICAS).*\n", ""),
        ("statefulset", r"args: \[", "args: [--bootstrap-token-file, /data/first-token, "),
        ("configmap", r"(?s)members: (.*)", r'members: {{ if eq (int .Values.replicas) 1 }}"[]"{{ else }}\1{{ end }}'),
    ]:
        template = CHART / f"templates/{name}.yaml"
        text, count = re.subn(pattern, replacement, template.read_text())
        assert count, f"{template.name} has no {pattern}"
        template.write_text(text)
