"""The chart, its alerts and its dashboards, as far as they can be judged without a Kubernetes."""
import json
import re
import tomllib
from collections.abc import Iterator
from typing import Any
from unittest import TestCase

import yaml

from rendering import RENDER, copy_of_chart, objects, parent_chart, pods, provider, rendered, warnings
from shell import ROOT, refused, run

ALERTS = yaml.safe_load((ROOT / "helm/files/alerts.yaml").read_text())["groups"][0]["rules"]
ALL_VALUES = yaml.safe_load((ROOT / "tests/kubernetes/all_values.yaml").read_text())
ANYWHERE = {"ipBlock": {"cidr": "0.0.0.0/0", "except": ["169.254.0.0/16"]}}
BUCKET = {"path": "team/aiex", "secretName": "store"}
PANELS = [panel for file in ROOT.glob("helm/files/*.json") for panel in json.loads(file.read_text())["panels"]]


def wrong_values(values: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """For each key a value of another type, and for each section a key that it does not have."""
    yield "misspelt", {"misspelt": 1}
    for key, value in values.items():
        if isinstance(value, dict):
            yield from ((name, {key: wrong}) for name, wrong in wrong_values(value))
        else:
            yield key, {key: [{"misspelt": 1}]}


def emptied(values: dict[str, Any], nothing: bool) -> dict[str, Any]:
    """The keys whose default is empty: with that default, or with nothing below them."""
    sections = {key: emptied(it, nothing) for key, it in values.items() if it and isinstance(it, dict)}
    return sections | {key: None if nothing else it for key, it in values.items() if it in ("", [], {})}


def merged(under: dict[str, Any], over: dict[str, Any]) -> dict[str, Any]:
    return under | {key: merged(under[key], it) if isinstance(it, dict) else it for key, it in over.items()}


def allow(port: int, *peers: object) -> object:
    return {"to": list(peers), "ports": [{"port": port}]}


def namespace(name: str) -> object:
    return {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": name}}}


def egress(**values: Any) -> Any:
    """The rules after those for DNS and the other nodes."""
    return rendered("NetworkPolicy", **values)["spec"]["egress"][2:]


def workers(**values: Any) -> dict[str, Any]:
    return {"workers": {"enabled": True} | values}


def worker_pod(file: str, **values: Any) -> Any:
    return json.loads(rendered("ConfigMap", **values)["data"][file])


class Chart(TestCase):
    def test_it_passes_the_linter(self) -> None:
        run("helm lint --strict helm && helm lint --strict helm -f tests/kubernetes/all_values.yaml")
        run("helm lint --strict helm -f tests/kubernetes/workers.yaml")

    def test_the_schema_rejects_a_wrong_value_of_every_key(self) -> None:
        for key, values in wrong_values(yaml.safe_load((ROOT / "helm/values.yaml").read_text())):
            with self.subTest(key):
                refused(RENDER, "specifications of the schema", json.dumps(values))

    def test_a_key_with_nothing_below_it_has_its_empty_default(self) -> None:
        defaults = yaml.safe_load((ROOT / "helm/values.yaml").read_text())
        features: list[dict[str, Any]] = [
            {},
            workers() | {"monitoring": {"enabled": True}, "backup": {"claim": "b", "tokenSecret": "t"}},
            {"tls": {"issuer": {"name": "ca"}}, "expose": {"kind": "Ingress", "host": "a.example.com", "tlsSecret": "t"}}
            | {"networkPolicy": {"enabled": False}},
        ]
        for chosen in features:
            texts = [run(RENDER, json.dumps(merged(emptied(defaults, it), chosen))) for it in (False, True)]
            self.assertEqual(*texts)

    def test_values_that_do_not_go_together_are_told(self) -> None:
        for values, words in [("backup.claim=a,backup.bucket.path=b", "not both"), ("restore=latest", "where the backup is"),
                              ("backup.everySeconds=9", "needs backup.claim"), ("expose.kind=Ingress", "needs expose.host"),
                              ("expose.kind=Ingress,expose.host=a", "needs networkPolicy.clients"),
                              ("config=llm: yaml", "not valid TOML"), ("fullnameOverride=a.b", "host names"),
                              ("tls.issuer.kind=Isuer", "needs tls.issuer.group"), ("expose.backendCA.name=a", "needs TLS"),
                              ("serviceAccount.annotations.a=b", "needs serviceAccount.create")]:
            refused(f"helm template aiex helm --set '{values}'", words)

    def test_a_restore_knows_the_plan_by_which_it_splits_shards(self) -> None:
        job = run("helm template aiex helm -s templates/restore.yaml --set restore=latest,backup.claim=a,plannedReplicas=8")
        self.assertIn('AIEX__NODE__PLANNED_NODES, value: "8"', job)

    def test_the_number_of_copies_is_passed_only_when_it_is_set(self) -> None:
        self.assertNotIn("AIEX__CLUSTER__REPLICAS", run("helm template aiex helm"))
        self.assertIn('AIEX__CLUSTER__REPLICAS, value: "5"', run("helm template aiex helm --set replicas=5,shardReplicas=5"))
        refused("helm template aiex helm --set shardReplicas=4", "shardReplicas")

    def test_the_plain_manifests_are_what_the_chart_renders(self) -> None:
        self.assertEqual(run("packaging/manifests"), (ROOT / "k8s/aiex.yaml").read_text(), "run: make fix")

    def test_settings_roll_the_pods_and_scaling_does_not(self) -> None:
        template = rendered("StatefulSet")["spec"]["template"]
        self.assertEqual(rendered("StatefulSet", replicas=5)["spec"]["template"], template)
        self.assertNotEqual(rendered("StatefulSet", config="[llm]")["spec"]["template"], template)

    def test_settings_stay_text(self) -> None:
        config = '  a = "{{ .Values }} <é>"\r\nc = """\n---\n"""\n\t# b: \\n'
        self.assertEqual(rendered("ConfigMap", config=config)["data"]["node.toml"], config)

    def test_usual_spellings_are_taken(self) -> None:
        for tag in (20270101, 0.3, "1.10"):
            pod = pods(image={"tag": tag, "pullSecrets": ["a", {"name": "b"}]}, storage={"size": "1.5Ti"})["aiex"]["spec"]
            self.assertEqual(pod["containers"][0]["image"], f"localhost/aiex:{tag}")
            self.assertEqual(pod["imagePullSecrets"], [{"name": "a"}, {"name": "b"}])
        self.assertIn("Quote it", warnings(image={"tag": 1.10}))

    def test_a_gateway_verifies_a_name_of_the_certificate(self) -> None:
        values = ALL_VALUES | {"expose": ALL_VALUES["expose"] | {"kind": "HTTPRoute"}}
        certificate = rendered("Certificate", **values)["spec"]
        self.assertEqual(certificate["issuerRef"], values["tls"]["issuer"])
        self.assertIn(rendered("BackendTLSPolicy", **values)["spec"]["validation"]["hostname"], certificate["dnsNames"])
        self.assertEqual(warnings(**values), "")
        del values["expose"]["backendCA"]
        self.assertIn("BackendTLSPolicy", warnings(**values))

    def test_the_defaults_of_an_installed_release_render_the_same(self) -> None:
        """`--reuse-values` puts them in the place of today's."""
        with copy_of_chart() as chart:
            values: dict[str, Any] = {"backup": {"bucket": BUCKET}, "monitoring": {"enabled": True}, "tls": {"issuer": {"name": "a"}},
                                      "serviceAccount": {"name": "a"}, "podSecurityContext": {"runAsUser": 7}}
            for release in ("0.2.0", "0.3.0"):
                run(f"cp tests/kubernetes/values_{release}.yaml {chart}/values.yaml")
                for given in ({}, values, values | {"restore": "a.backup"}):
                    self.assertEqual(objects(given, chart), objects(given))


class Pods(TestCase):
    def test_all_take_the_security_context(self) -> None:
        for restore in ("", "a.backup"):
            for pod in pods(restore=restore, backup={"bucket": BUCKET}, extraInitContainers=[{"name": "a", "image": "a"}],
                            podSecurityContext={"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": None},
                            securityContext={"readOnlyRootFilesystem": False}).values():
                context = pod["spec"]["securityContext"]
                self.assertEqual([context.get(field, "absent") for field in ("runAsUser", "runAsGroup", "fsGroup", "runAsNonRoot")],
                                 [1000680000, 0, "absent", True])
                for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", []):
                    self.assertEqual(container["securityContext"], {
                        "readOnlyRootFilesystem": False, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}})

    def test_the_platform_may_assign_the_user(self) -> None:
        self.assertNotIn("65532", str(pods(platformAssignsUser=True, backup={"bucket": BUCKET})))

    def test_nodes_take_a_service_account(self) -> None:
        for account, name, created in [({}, None, []), ({"name": "a"}, "a", []), ({"create": True}, "aiex", ["aiex"]),
                                       ({"create": True, "name": "a"}, "a", ["a"])]:
            self.assertEqual(pods(serviceAccount=account)["aiex"]["spec"].get("serviceAccountName"), name)
            found = objects({"serviceAccount": account})
            self.assertEqual([one["metadata"]["name"] for one in found if one["kind"] == "ServiceAccount"], created)

    def test_backup_and_restore_take_labels_and_keep_their_own(self) -> None:
        backup = {"claim": "a", "podLabels": {"identity": "true", "app.kubernetes.io/component": "node"}}
        for job, restore in [("backup", ""), ("restore", "latest")]:
            labels = pods(backup=backup, restore=restore)[f"aiex-{job}"]["metadata"]["labels"]
            self.assertEqual((labels["identity"], labels["app.kubernetes.io/component"]), ("true", job))

    def test_nodes_and_rclone_take_volumes(self) -> None:
        volume, mount = {"name": "ca", "configMap": {"name": "ca"}}, {"name": "ca", "mountPath": "/ca"}
        extra = {"extraVolumes": [volume], "extraVolumeMounts": [mount]}
        for pod in (pods(**extra)["aiex"], pods(backup={"bucket": BUCKET | extra})["aiex-backup"]):
            self.assertIn(volume, pod["spec"]["volumes"])
            self.assertIn(mount, pod["spec"]["containers"][0]["volumeMounts"])
        refused(RENDER, "ca is not in extraVolumes", json.dumps({"extraVolumeMounts": [mount]}))
        refused(RENDER, "data is taken", json.dumps({"extraVolumes": [volume | {"name": "data"}]}))
        refused(RENDER, "/data/ is taken", json.dumps(extra | {"extraVolumeMounts": [mount | {"mountPath": "/data/"}]}))

    def test_a_path_without_its_volume_is_told(self) -> None:
        config = 'cluster.kms_socket = "/mnt/kms.sock"\naudit.sink = [{kind = "file", path = "/mnt/log"}]'
        for path, read_only, count in [("/mnt/", False, 0), ("/mnt", True, 1), ("/mn", False, 2)]:
            told = warnings(config=config, extraVolumes=[{"name": "a", "emptyDir": {}}],
                            extraVolumeMounts=[{"name": "a", "mountPath": path, "readOnly": read_only}])
            self.assertEqual(len(told.splitlines()), count, told)


class Dependency(TestCase):
    def test_a_parent_chart_changes_no_name(self) -> None:
        with parent_chart("aiex") as chart:
            self.assertEqual(objects({"aiex": {"enabled": True}, "global": {"team": "a"}}, chart), objects({}))

    def test_disabled_it_has_no_objects(self) -> None:
        for restore in ("", "latest"):
            self.assertEqual(objects(ALL_VALUES | {"enabled": False, "restore": restore, "secrets": {"create": True}}), [])

    def test_a_name_replaces_that_of_the_release_everywhere(self) -> None:
        for options in ("expose.kind=Ingress", "expose.kind=GRPCRoute,restore=latest"):
            rest = f"helm -f tests/kubernetes/all_values.yaml --set {options}"
            for name in ("nameOverride=b", "fullnameOverride=a-b"):
                self.assertEqual(run(f"helm template a {rest},{name}"), run(f"helm template a-b {rest}"))

    def test_two_aliases_share_no_object(self) -> None:
        with parent_chart("one", "two") as chart:
            found = objects({"one": {"nameOverride": "one"}, "two": {"nameOverride": "two"}}, chart)
        self.assertEqual(len({(one["kind"], one["metadata"]["name"]) for one in found}), 2 * len(objects({})))


class Network(TestCase):
    def test_the_address_of_a_provider_is_opened(self) -> None:
        for url, added in [("https://api.example.com/v1", []), ("http://10.1.2.3:443", []), ("http://127.0.0.1:8080", []),
                           ("http://vllm.gpu.svc:8000/v1", [allow(8000, namespace("gpu"))]),
                           ("HTTPS://vllm-0.vllm.gpu.svc.cluster.local./v1", [allow(443, namespace("gpu"))]),
                           ("http://vllm/a:1", [allow(80, namespace("home"))]),
                           ("http://vllm.gpu:8000", [allow(8000, ANYWHERE, namespace("gpu"))]),
                           ("http://10.1.2.3:8000", [allow(8000, {"ipBlock": {"cidr": "10.1.2.3/32"}})]),
                           ("https://a:b@llm.example.com:8443", [allow(8443, ANYWHERE)])]:
            self.assertEqual(egress(config=provider(url) * 2)[1:], added, url)

    def test_sinks_sign_on_and_traces_are_opened_and_listeners_are_not(self) -> None:
        config = """
          node.client_address = "0.0.0.0:9"  # url = "http://a:9"
          audit.sink = [{kind = "syslog", address = 'logs:1'}, {kind = "s3", url = "http://store:2"}]
          sign_on.issuer = "https://id:3/realms/team"
          telemetry.trace_endpoint = "http://overridden:9"
        """
        rules = egress(config=config, env=[{"name": "AIEX__TELEMETRY__TRACE_ENDPOINT", "value": "http://$(HOST_IP):4"}])
        self.assertEqual([rule["ports"][0]["port"] for rule in rules], [443, 1, 2, 3, 4])

    def test_a_proxy_is_opened_in_place_of_what_it_serves(self) -> None:
        config = "".join(map(provider, ["https://a.example.com:9", "https://a.gpu.svc:1", "https://10.1.2.3:2", "http://plain:3"]))
        env = [{"name": "https_proxy", "value": "proxy.example.com:3128"}, {"name": "NO_PROXY", "value": ".svc, 10.0.0.0/8,ample.com"}]
        self.assertEqual([rule["ports"][0]["port"] for rule in egress(config=config, env=env)], [443, 3128, 1, 2, 3])

    def test_a_list_without_the_default_rule_is_checked_and_never_widened(self) -> None:
        rules = [allow(80, namespace("gpu"), {"podSelector": {}}), {"ports": [{"port": 81, "protocol": "UDP"}]},
                 {"to": [{"ipBlock": {"cidr": "10.0.0.0/12", "except": ["10.1.0.0/16"]}}], "ports": [{"port": 90, "endPort": 99}]}]
        allowed = ["a.gpu.svc:80", "a.gpu:80", "a:80", "10.15.0.1:99", "a.example.com:90"]
        closed = ["a.cpu.svc:80", "a.gpu.svc:81", "a.gpu.svc:90", "10.16.0.1:90", "10.1.0.1:90", "a.example.com:443"]
        values = {"config": "".join(provider(f"http://{one}") for one in allowed + closed), "networkPolicy": {"egress": rules}}
        self.assertEqual(egress(**values), rules)
        self.assertCountEqual(re.findall(r"No rule allows (\S+)", warnings(**values)), closed)
        self.assertEqual(egress(config=values["config"], networkPolicy={"egress": []}), [])
        self.assertEqual(warnings(config=values["config"], networkPolicy={"enabled": False, "egress": []}), "")

    def test_what_cannot_be_opened_is_told_without_its_password(self) -> None:
        for field, proxy in [("value", "http://a:hidden@169.254.7.7"), ("value", "http://[2001:db8::1]:443"),
                             ("value", "http://a:hidden@proxy:$(PORT)"), ("valueFrom", {"secretKeyRef": {"name": "a", "key": "b"}})]:
            env = [{"name": "HTTPS_PROXY", field: proxy}]
            notes = run("helm install aiex helm --dry-run=client -f -", json.dumps({"env": env})).split("NOTES:")[1]
            self.assertRegex(notes, "WARNING: .*HTTPS_PROXY.*networkPolicy.egress")
            self.assertNotIn("hidden", notes)
            self.assertEqual(egress(env=env), [allow(443, ANYWHERE)])

    def test_a_prometheus_that_is_shut_out_is_told(self) -> None:
        self.assertIn("networkPolicy.monitoring", warnings(monitoring={"enabled": True}, networkPolicy={"monitoring": []}))


class Workers(TestCase):
    FORGE = {"url": "http://gitea.git.svc:3000/acme", "kind": "gitea", "apiUrl": "https://git.example.com/api", "tokenSecret": "a"}

    def test_their_settings_follow_config_and_name_mounted_files(self) -> None:
        values = ALL_VALUES | workers(idleSeconds=86400, teamNamespaces={"a.b": "ab"}, forges=[self.FORGE], webhookSecret="b",
                                      pools=[{"name": "a", "elixir": "1.19.5", "env": [{"name": "KEY", "value": "1"}]}])
        config = tomllib.loads(rendered("ConfigMap", **values)["data"]["node.toml"])
        settings = config["workers"]
        self.assertIn("telemetry", config)
        self.assertEqual([settings[key] for key in ("endpoint", "idle_ms", "team_namespaces")], ["https://aiex.home.svc:7400", 86400000, {"a.b": "ab"}])
        self.assertEqual(settings["pool"], [{"name": "a", "elixir": "1.19.5", "template": "/etc/aiex/config/pool-a.json", "variables": ["KEY"]}])
        self.assertEqual(set(settings["forge"][0]), {"url", "kind", "api_url", "token"})
        mounts = {mount["mountPath"] for mount in pods(**values)["aiex"]["spec"]["containers"][0]["volumeMounts"]}
        self.assertLessEqual(set(re.findall(r"/etc/aiex/\w+", str(settings))), mounts)

    def test_a_pool_replaces_defaults_and_rolls_the_nodes(self) -> None:
        values = workers(poolDefaults={"postgres": {"enabled": True}, "runtimeClassName": "kata"},
                         pools=[{"name": "a", "postgres": {"enabled": False}, "runtimeClassName": ""},
                                {"name": "b", "image": "b:1", "sidecars": [{"name": "redis", "image": "redis"}]}])
        for file in ("pool-a.json", "forge.json"):
            self.assertFalse({"initContainers", "runtimeClassName"} & worker_pod(file, **values)["spec"].keys())
        sidecars = worker_pod("pool-b.json", **values)["spec"]["initContainers"]
        self.assertEqual([(one["image"], one["restartPolicy"]) for one in sidecars], [("b:1", "Always"), ("redis", "Always")])
        self.assertNotEqual(pods(**workers())["aiex"], pods(**workers(poolDefaults={"diskSize": "1Gi"}))["aiex"])

    def test_they_stay_restricted_and_within_their_policy(self) -> None:
        pool = {"labels": {"queue": "a", "app.kubernetes.io/component": "forge"}, "postgres": {"enabled": True},
                "sidecars": [{"name": "a", "image": "a", "securityContext": {"runAsUser": 7}}]}
        pod = worker_pod("pool-default.json", securityContext={"allowPrivilegeEscalation": True}, **workers(poolDefaults=pool))
        self.assertEqual([pod["metadata"]["labels"][key] for key in ("queue", "app.kubernetes.io/component")], ["a", "worker"])
        self.assertIs(pod["spec"]["automountServiceAccountToken"], False)
        for container in pod["spec"]["containers"] + pod["spec"]["initContainers"]:
            self.assertIs(container["securityContext"]["allowPrivilegeEscalation"], False)
        self.assertNotIn("65532", str(objects(workers(poolDefaults=pool) | {"platformAssignsUser": True})))

    def test_each_namespace_has_rights_and_policies(self) -> None:
        found = objects(workers(teamNamespaces={"a": "teams", "b": "teams"}, forges=[self.FORGE]))
        self.assertCountEqual([one["metadata"]["namespace"] for one in found if "Role" in one["kind"]], ["aiex-workers", "teams"] * 2)
        self.assertEqual([list(one["metadata"]["labels"].values()) for one in found if one["kind"] == "Namespace"], [["restricted"]] * 2)
        ports = [(one["metadata"]["name"], [rule["ports"][0]["port"] for rule in one["spec"]["egress"] if "ports" in rule])
                 for one in found if one["kind"] == "NetworkPolicy"]
        self.assertCountEqual(ports, [("aiex", [53, 443, 3000, 6443])] + [("aiex-worker", [7400]), ("aiex-forge", [7400, 53, 443, 3000])] * 2)

    def test_what_stays_closed_or_open_is_told(self) -> None:
        self.assertEqual(warnings(**workers(forges=[self.FORGE])), "")
        self.assertIn("apiServerEgress", warnings(networkPolicy={"egress": []}, **workers()))
        self.assertIn("forgeEgress", warnings(**workers(forges=[self.FORGE], networkPolicy={"forgeEgress": []})))
        self.assertIn("bypass the proxy", warnings(**workers(networkPolicy={"enabled": False})))

    def test_values_that_cannot_work_are_refused(self) -> None:
        for values, words in [(workers(teamNamespaces={"a": "home"}), "master key"), (workers(pools=[{"name": "a"}] * 2), "a is taken"),
                              (workers(poolDefaults={"sidecars": [{"name": "worker", "image": "a"}]}), "worker is taken"),
                              (workers(forgePod={"extraVolumes": [{"name": "work", "emptyDir": {}}]}), "work is taken"),
                              (workers() | {"config": "workers.idle_ms = 1"}, "writes [workers] itself"),
                              (workers() | {"serviceAccount": {"name": "default"}}, "could start Jobs")]:
            refused(f"{RENDER} --namespace home", words, json.dumps(values))
        with copy_of_chart() as chart:
            run(f"cp tests/kubernetes/values_0.2.0.yaml {chart}/values.yaml")
            refused(f"helm template aiex {chart} --set workers.enabled=true", "--reset-then-reuse-values")


class Monitoring(TestCase):
    def test_the_alert_on_backups_follows_their_schedule(self) -> None:
        for schedule, hours in [("*/5 * * * *", 1), ("@hourly", 1), ("30 2 * * *", 24), ("0 */5 * * *", 5), ("0 22,08 * * ?", 14),
                                ("0,30 9-17 * * MON-FRI", 63.5), ("0 3/6 * * *", 6), ("@weekly", 7 * 24), ("@monthly", 31 * 24),
                                ("0 0 1,15 * *", 17 * 24), ("0 0 1 * 0", 7 * 24), ("0 0 1 jan,jul *", 184 * 24)]:
            rules = rendered("PrometheusRule", monitoring={"enabled": True}, backup={"claim": "a", "schedule": schedule})
            self.assertIn(f"offset {int((hours + 2) * 3600)}s", str(rules), schedule)
        rules = rendered("PrometheusRule", monitoring={"enabled": True}, backup={"claim": "a", "everySeconds": 20000})
        self.assertIn("offset 27200s", str(rules))

    def test_a_given_time_that_is_too_short_is_kept_and_told(self) -> None:
        values = {"monitoring": {"enabled": True}, "backup": {"claim": "a", "schedule": "@daily", "alertAfterSeconds": 9000}}
        self.assertIn("offset 9000s", str(rendered("PrometheusRule", **values)))
        self.assertIn("alertAfterSeconds=0", warnings(**values))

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
        known += run(r"""grep -rohP --include='*.rs' 'metrics::(counter|gauge)!\("\Kaiex_\w+' node""").split()
        self.assertGreater(len(used), len(PANELS))
        self.assertEqual(set(used) - set(known), set())
