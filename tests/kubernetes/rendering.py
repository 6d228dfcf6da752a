"""The objects that Helm makes of the chart and some values, without a Kubernetes."""
import json
import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import yaml

from shell import ROOT, run

RENDER = "helm template aiex helm -f -"


def objects(values: Mapping[str, object], chart: Path = Path("helm")) -> list[Any]:
    manifests = run(f"helm template aiex {chart} --namespace home -f -", json.dumps(values))
    return [one for one in yaml.safe_load_all(manifests) if one]


def rendered(kind: str, **values: object) -> Any:
    return next(one for one in objects(values) if one["kind"] == kind)


def pods(**values: object) -> dict[str, Any]:
    """Pods and templates of pods, by the names of their objects."""
    return {one["metadata"]["name"]: one["spec"].get("jobTemplate", one)["spec"].get("template", one)
            for one in objects(values) if one["kind"] in ("StatefulSet", "Deployment", "CronJob", "Job", "Pod")}


def warnings(**values: object) -> str:
    return str(rendered("ConfigMap", **values)["metadata"]["annotations"].get("aiex/warnings", ""))


def provider(url: str) -> str:
    return f'[[llm.provider]]\nbase_url = "{url}"\n'


@contextmanager
def copy_of_chart() -> Iterator[Path]:
    with TemporaryDirectory() as folder:
        yield Path(shutil.copytree(ROOT / "helm", Path(folder, "charts/aiex")))


@contextmanager
def parent_chart(*aliases: str) -> Iterator[Path]:
    dependencies = [{"name": "aiex", "version": "*", "alias": alias, "condition": f"{alias}.enabled"} for alias in aliases]
    with copy_of_chart() as chart:
        parent = chart.parents[1]
        (parent / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "team", "version": "1.0.0", "dependencies": dependencies}))
        yield parent
