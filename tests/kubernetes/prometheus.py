"""A real Prometheus with the chart's alerts and labels, whose minutes are seconds."""
import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

import yaml

from release import STATE
from shell import attempt, run, wait_until

URL = "http://127.0.0.1:9090"


def start() -> subprocess.Popen[bytes]:
    values = "monitoring.enabled=true,backup.alertAfterSeconds=40"
    monitor, rules, _ = sorted(yaml.safe_load_all(run(f"helm template aiex helm -s templates/monitoring.yaml --set {values}")),
                               key=lambda one: ["PodMonitor", "PrometheusRule", "ConfigMap"].index(one["kind"]))
    (STATE / "rules.yaml").write_text(re.sub(r'"for": "\d+m"', '"for": "4s"', json.dumps(rules["spec"])).replace("15m", "20s"))
    # What the operator makes of a PodMonitor.
    [endpoint] = monitor["spec"]["podMetricsEndpoints"]
    selector = ",".join(map("=".join, monitor["spec"]["selector"]["matchLabels"].items()))
    port = {"action": "keep", "source_labels": ["__meta_kubernetes_pod_container_port_name"], "regex": endpoint["port"]}
    pods = {"role": "pod", "kubeconfig_file": os.environ["KUBECONFIG"], "selectors": [{"role": "pod", "label": selector}]}
    config = {"global": {"scrape_interval": "2s", "evaluation_interval": "1s"}, "rule_files": ["rules.yaml"], "scrape_configs": [
        {"job_name": "pods", "kubernetes_sd_configs": [pods], "relabel_configs": [port, *endpoint["relabelings"]]}]}
    (STATE / "prometheus.yaml").write_text(json.dumps(config).replace("Label", "_label"))
    command = ["prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=/run/prometheus", "--log.level=error"]
    server = subprocess.Popen(command, cwd=STATE)
    wait_until("the pods are scraped", lambda: attempt(f"promtool query instant {URL} aiex_node_info").stdout.count("=>") == 3)
    return server


def query(expression: str) -> list[Any]:
    with urlopen(f"{URL}/api/v1/query?{urlencode({'query': expression})}", timeout=30) as answer:
        return list(json.load(answer)["data"]["result"])


def fires(name: str) -> bool:
    return bool(query(f'ALERTS{{alertname="{name}", alertstate="firing"}}'))


@contextmanager
def alert(name: str, fault: str) -> Iterator[None]:
    """The alert is quiet, fires after the script `fault`, and is ended by the block."""
    wait_until(f"{name} is quiet", lambda: not fires(name))
    run(fault)
    wait_until(f"{name} fires", lambda: fires(name))
    yield
    wait_until(f"{name} ends", lambda: not fires(name))
