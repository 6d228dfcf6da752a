"""The chart, its alerts and its dashboards, as far as they can be judged without a Kubernetes."""
import json
import re
from collections.abc import Iterator
from typing import Any
from unittest import TestCase

import yaml

from shell import ROOT, refused, run

RENDER = "helm template aiex helm -f -"
ALERTS = yaml.safe_load((ROOT / "helm/files/alerts.yaml").read_text())["groups"][0]["rules"]
PANELS = [panel for file in ROOT.glob("helm/files/*.json") for panel in json.loads(file.read_text())["panels"]]


def wrong_values(values: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """For each key a value of another type, and for each section a key that it does not have."""
    yield "misspelt", {"misspelt": 1}
    for key, value in values.items():
        if isinstance(value, dict):
            yield from ((name, {key: wrong}) for name, wrong in wrong_values(value))
        else:
            yield key, {key: [{"misspelt": 1}]}


def rendered(kind: str, **values: object) -> Any:
    return next(one for one in yaml.safe_load_all(run(RENDER, json.dumps(values))) if one and one["kind"] == kind)


class Chart(TestCase):
    def test_it_passes_the_linter(self) -> None:
        run("helm lint --strict helm && helm lint --strict helm -f tests/kubernetes/all_values.yaml")

    def test_the_schema_rejects_a_wrong_value_of_every_key(self) -> None:
        for key, values in wrong_values(yaml.safe_load((ROOT / "helm/values.yaml").read_text())):
            with self.subTest(key):
                refused(RENDER, "specifications of the schema", json.dumps(values))

    def test_values_that_do_not_go_together_are_told(self) -> None:
        for values, words in [("backup.claim=a,backup.bucket.path=b", "not both"), ("restore=latest", "where the backup is"),
                              ("backup.everySeconds=9", "needs backup.claim"), ("expose.kind=Ingress", "needs expose.host"),
                              ("expose.kind=Ingress,expose.host=a", "needs networkPolicy.clients")]:
            refused(f"helm template aiex helm --set {values}", words)

    def test_a_restore_knows_the_plan_by_which_it_splits_shards(self) -> None:
        job = run("helm template aiex helm -s templates/restore.yaml --set restore=latest,backup.claim=a,plannedReplicas=8")
        self.assertIn('AIEX__NODE__PLANNED_NODES, value: "8"', job)

    def test_the_plain_manifests_are_what_the_chart_renders(self) -> None:
        self.assertEqual(run("packaging/manifests"), (ROOT / "k8s/aiex.yaml").read_text(), "run: make fix")

    def test_settings_roll_the_pods_and_scaling_does_not(self) -> None:
        pods = rendered("StatefulSet")["spec"]["template"]
        self.assertEqual(rendered("StatefulSet", replicas=5)["spec"]["template"], pods)
        self.assertNotEqual(rendered("StatefulSet", config="[llm]")["spec"]["template"], pods)

    def test_settings_stay_text(self) -> None:
        config = '  a = "{{ .Values }} <é>"\r\n---\n\t# b: \\n'
        self.assertEqual(rendered("ConfigMap", config=config)["data"]["node.toml"], config)


class Monitoring(TestCase):
    def test_alerts_fire_and_end(self) -> None:
        run("promtool test rules tests/kubernetes/alerts.yaml")

    def test_every_alert_has_its_tests_and_its_runbook(self) -> None:
        for rule in ALERTS:
            self.assertTrue((ROOT / rule["annotations"]["runbook_url"]).is_file())
            for file in ("tests/kubernetes/alerts.yaml", "tests/kubernetes/test_drills.py", "docs/runbooks/README.md"):
                self.assertIn(rule["alert"], (ROOT / file).read_text(), file)

    def test_queries_parse_and_name_metrics_of_the_node(self) -> None:
        queries = [panel["targets"][0]["expr"].replace("$__rate_interval", "1m") for panel in PANELS]
        rules = [{"record": f"panel{number}", "expr": query} for number, query in enumerate(queries)]
        run("promtool check rules /dev/stdin", json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
        used = re.findall(r"((?:aiex|process)_\w+?)(?:_bucket|_count)?\{", " ".join(queries + [rule["expr"] for rule in ALERTS]))
        known = run("""grep -rohP --include='*metrics.rs' '(?<=")(aiex|process)_\\w+' node coordinator""").split()
        self.assertGreater(len(used), len(PANELS))
        self.assertEqual(set(used) - set(known), set())
