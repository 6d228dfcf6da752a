"""Every runbook on real pods: its fault is caused, its alert fires, and its commands end it."""
import json
import os
import socket
import subprocess
import time
from contextlib import ExitStack
from unittest import TestCase
from unittest.mock import patch

import yaml

import earlier
import prometheus
import provider
from prometheus import alert, fires
from release import PROJECT, STATE, aiex, disk_of, machine_of, new_session, unnoticed, upgrade, wait_until_whole, writers
from shell import ROOT, attempt, commands_of, manual, refused, run, wait_until

CALL_A_MODEL = """curl -sSf "$AIEX_ENDPOINT/v1/chat/completions" -H "authorization: Bearer $AIEX_TOKEN" \
  -d '{"model": "test", "stream": true, "messages": [{"role": "user", "content": "Hello"}]}'"""


def kill(pod: str) -> str:
    """The script that ends a pod's process at once; the cluster's namespace shows no others."""
    return f"kill -9 $(for id in $(pgrep -x aiex-node); do grep -qzx POD_NAME={pod} /proc/$id/environ && echo $id; done)"


def list_models(pod: str, times: int) -> str:
    """The script that makes one pod write so many audit records; it needs no quorum."""
    return f'curl -sS "{pod}.aiex-peers.aiex.svc:7400/v1/models?[1-{times}]" -H "authorization: Bearer $AIEX_TOKEN" > /dev/null'


def versions() -> set[str]:
    return {node["version"] for node in aiex("list nodes")["nodes"]}


def restore(backup: str) -> None:
    values = str(STATE / f"{backup}.yaml")
    manual("runbooks/restore", "Remove the old cluster", VALUES=values)
    begun = time.monotonic()
    manual("runbooks/restore", "Restore", VALUES=values, BACKUP=backup)
    wait_until_whole()
    print(f"\n  restore of {backup}: {time.monotonic() - begun:.0f} s", flush=True)


class Drills(TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        server = prometheus.start()
        cls.addClassCleanup(server.wait)
        cls.addClassCleanup(server.terminate)

    def setUp(self) -> None:
        wait_until_whole()

    def test_audit_records_are_lost(self) -> None:
        spool = disk_of("data-aiex-1") / "node/audit-spool"
        self.assertFalse(fires("AiexAuditRecordsLost"))
        run(f"mv {spool} {spool}.away")
        # One call is not enough: its record is not lost while a file of the spool is still open.
        wait_until("the alert fires", lambda: attempt(list_models("aiex-1", times=1)) and fires("AiexAuditRecordsLost"))
        self.assertIn("could not flush", manual("runbooks/audit-log", "Find the cause"))
        run(f"mv {spool}.away {spool}")
        wait_until("it ends", lambda: not fires("AiexAuditRecordsLost"))

    def test_audit_records_wait_for_a_quorum(self) -> None:
        machines = f"{machine_of('aiex-0')} {machine_of('aiex-1')}"
        fault = f"kubectl cordon {machines}; kubectl delete pod aiex-0 aiex-1; {list_models('aiex-2', times=8000)}"
        with alert("AiexAuditBacklog", fault):
            manual("runbooks/lost-quorum", "Bring the pods back", MACHINES=machines)

    def test_audit_sink_lacks_its_volume(self) -> None:
        config = yaml.safe_load((ROOT / "tests/kubernetes/values.yaml").read_text())["config"]
        (file := STATE / "sink.toml").write_text(config + '[[audit.sink]]\nkind = "file"\npath = "/mnt/audit/checkpoints.jsonl"')
        upgrade(f"--set-file config={file}")
        wait_until("the alert fires", lambda: fires("AiexAuditSinkFailing"))
        self.assertIn("to a sink", manual("runbooks/audit-log", "Find the cause"))
        upgrade("""--set serviceAccount.create=true --set-json 'extraVolumes=[{"name": "audit", "emptyDir": {}}]' \
          --set-json 'extraVolumeMounts=[{"name": "audit", "mountPath": "/mnt/audit"}]'""")
        wait_until("all nodes write to it", lambda: len(prometheus.query("aiex_audit_sink_failing == 0")) == 3)
        wait_until("the alert ends", lambda: not fires("AiexAuditSinkFailing"))
        upgrade("-f tests/kubernetes/values.yaml")

    def test_backups_to_a_claim_lose_less_than_a_minute(self) -> None:
        claim = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        run("kubectl apply -f -", json.dumps({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": claim}))
        with writers() as clients:
            wait_until("the lack of backups is told", lambda: fires("AiexBackupStale"))
            manual("runbooks/backup", "To a claim", CLAIM="backups")
            wait_until("it is not any more", lambda: not fires("AiexBackupStale"))
            wait_until("three are taken", lambda: len(list(disk_of("backups").glob("*.increment"))) >= 2)
            refused("helm upgrade aiex ./helm --reuse-values --set restore=latest", "restore is for a new release")
            taken = time.monotonic()
            wait_until("the next one is nearly due", lambda: time.monotonic() > taken + 15)
        run("kubectl delete pvc data-aiex-0 data-aiex-1 --wait=false && kubectl delete pod aiex-0 aiex-1 --now")
        wait_until("the first pod waits", lambda: "aiex-1.aiex-peers.aiex.svc.cluster.local:7401: it has no cluster" in attempt("kubectl logs aiex-0").stdout)
        restore("latest")
        last = max(max(client.acknowledged.values()) for client in clients)
        lost = last - min((when for client in clients for when in client.lost()), default=last)
        print(f"  work lost: {lost:.0f} s", flush=True)
        self.assertLess(lost, 60)
        upgrade("--set backup.claim=,backup.everySeconds=0")

    def test_backups_to_an_object_store_are_restored(self) -> None:
        (bucket := STATE / "store/team").mkdir(parents=True)
        session = new_session()
        store = subprocess.Popen(["rclone", "-q", "serve", "s3", "--addr=10.99.0.1:443", "--auth-key=team,its-own-key", bucket.parent])
        self.addCleanup(store.wait)
        self.addCleanup(store.terminate)
        upgrade("--set backup.bucket.image=localhost/rclone:1")
        manual("runbooks/backup", "To an object store", S3_URL="http://10.99.0.1:443", S3_KEY_ID="team", S3_KEY="its-own-key", BUCKET="team")
        manual("runbooks/backup", "Take one now")
        restore(max(bucket.glob("aiex/*.backup")).name)
        self.assertEqual(aiex(f"show session {session}")["session"]["turns"], 1)
        upgrade("--set backup.bucket.path=")

    def test_damaged_disk(self) -> None:
        fault = f"find {disk_of('data-aiex-1')} -name 'MANIFEST-*' -delete; {kill('aiex-1')}"
        with unnoticed("damaged disk"), alert("AiexUnderReplicated", fault):
            with self.assertRaisesRegex(AssertionError, "timed out waiting"):
                manual("runbooks/lost-disk", "Replace the disk", POD="aiex-2")
            manual("runbooks/lost-disk", "Replace the disk", POD="aiex-1")

    def test_drained_machine(self) -> None:
        machine = machine_of("aiex-0")
        with unnoticed("drain of a machine"), alert("AiexNodeDown", f"kubectl drain {machine} --delete-emptydir-data"):
            eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "aiex-1"}})
            refused("kubectl create --raw /api/v1/namespaces/aiex/pods/aiex-1/eviction -f -", "disruption budget", eviction)
            self.assertIn("Pending", manual("runbooks/node-down", "Find the cause"))
            self.assertFalse(fires("AiexUnavailable"))
            manual("runbooks/node-down", "Let it back on its machine", MACHINE=machine)

    def test_filling_disk(self) -> None:
        disk = disk_of("data-aiex-2")
        fault = f"fallocate -l $(($(df -m --output=avail {disk} | tail -1) - 140))M {disk}/ballast"
        upgrade("--set storage.size=2Gi")
        with unnoticed("growing disks"), alert("AiexDiskFilling", fault):
            manual("runbooks/grow-disks", "Grow", SIZE="2Gi")
            manual("runbooks/grow-disks", "Give later pods the same", SIZE="2Gi")
        self.assertIn("storage: 2Gi", run("kubectl get statefulset aiex -o yaml"))
        (disk / "ballast").unlink()

    def test_killed_pod(self) -> None:
        with unnoticed("loss of a pod"):
            run(f"{kill('aiex-2')}; kubectl delete pod aiex-2 --force; kubectl rollout status statefulset/aiex")

    def test_lost_quorum(self) -> None:
        session, machines = new_session(), f"{machine_of('aiex-0')} {machine_of('aiex-1')}"
        with alert("AiexUnavailable", f"kubectl cordon {machines} && kubectl delete pod aiex-0 aiex-1"):
            attempt("timeout 2 aiex list tokens")
            slow = aiex("show node --profile --seconds 0")["slow_calls"][0]
            self.assertEqual(slow["method"], "Admin/ListTokens")
            self.assertIn(f'"trace_id":"{slow["trace_id"]}"', run("kubectl logs aiex-2"))
            manual("runbooks/lost-quorum", "Bring the pods back", MACHINES=machines)
        self.assertEqual(aiex(f"show session {session}")["session"]["turns"], 1)

    def test_optional_objects_pass_the_api_server(self) -> None:
        run('kubectl apply --server-side -f "$AIEX_CACHE/kubernetes/definitions"')
        judge = "kubectl create --dry-run=server --warnings-as-errors -f -"
        wait_until("the definitions are served", lambda: attempt("kubectl wait crd --all --for condition=established").returncode == 0)
        for kind in ("Ingress", "HTTPRoute", "GRPCRoute"):
            objects = run(f"helm template other helm --skip-tests -f tests/kubernetes/all_values.yaml --set expose.kind={kind}")
            self.assertIn(kind.lower(), run(judge, objects))
        refused(judge, "unknown field", objects.replace("hostnames", "hosts"))

    def test_plain_manifests_make_a_cluster(self) -> None:
        run("kubectl create namespace plain && kubectl config set-context --current --namespace plain")
        self.addCleanup(run, "kubectl config set-context --current --namespace aiex && kubectl delete namespace plain")
        run(commands_of("kubernetes", "Secrets").replace("-n aiex", "-n plain"))
        run(r"""sed 's/\(namespace\|metadata.name\): "aiex"/\1: plain/; s/\.aiex\(\.svc\|$\)/.plain\1/' k8s/aiex.yaml | kubectl apply -f -""")
        run("kubectl rollout status statefulset/aiex")
        shown = run("""token=$(kubectl get secret aiex -o jsonpath='{.data.first-token}' | base64 -d)
          exec 3< <(exec kubectl port-forward service/aiex 7400); trap "kill $!" EXIT; read -r <&3
          AIEX_TOKEN=$token aiex --endpoint 127.0.0.1:7400 list nodes""")
        self.assertEqual(shown.count(".plain.svc"), 3)

    def test_overload(self) -> None:
        # a program whose requests never end
        head = f"POST /aiex.v1.Sessions/List HTTP/1.1\r\nauthorization: Bearer {os.environ['AIEX_TOKEN']}\r\ncontent-length: 5\r\n"
        with ExitStack() as calls:
            def fires_after(count: int) -> bool:
                for _ in range(count):
                    call = calls.enter_context(socket.create_connection(("aiex-0.aiex-peers.aiex.svc", 7400), 10))
                    call.sendall(f"{head}content-type: application/grpc\r\n\r\n".encode())
                return fires("AiexOverloaded")

            self.assertFalse(fires_after(256))
            wait_until("the alert fires", lambda: fires_after(1))
            self.assertIn("healthy", manual("runbooks/overloaded", "Find the cause"))
            new_session()
        wait_until("it ends", lambda: not fires("AiexOverloaded"))

    def test_paused_moves(self) -> None:
        with alert("AiexMovesPaused", "aiex set cluster --moves off"):
            manual("runbooks/moves-paused", "Let them go on")

    def test_provider_refuses_the_key_and_every_panel_has_data(self) -> None:
        (key := STATE / "key").write_text(provider.KEY)
        with provider.serving():
            run("aiex create key team", "a-key-that-has-expired")
            wait_until("the alert fires", lambda: attempt(CALL_A_MODEL).returncode and fires("AiexProviderFailing"))
            manual("runbooks/provider-failing", "Replace the key", NAME="team", FILE=str(key))
            wait_until("it ends", lambda: "Hello" in attempt(CALL_A_MODEL).stdout and not fires("AiexProviderFailing"))
        run(f"cd {PROJECT} && aiex ask Shop && aiex create backup {STATE}")
        for file in ROOT.glob("helm/files/*.json"):
            for panel in json.loads(file.read_text().replace("$job", "aiex/aiex").replace("$__rate_interval", "1m"))["panels"]:
                wait_until(f"{panel['title']} has data", lambda: prometheus.query(panel["targets"][0]["expr"]))

    def test_refused_tokens_and_denied_calls(self) -> None:
        viewer = run("aiex create token --user visitor --role viewer").strip()
        for name, token, page, words in [("AiexTokensRefused", f"aiex_{'0' * 16}_{'0' * 64}", "tokens-refused", "unauthenticated"),
                                         ("AiexCallsDenied", viewer, "calls-denied", "visitor")]:
            wait_until(f"{name} fires", lambda: attempt("aiex set cluster --moves on", AIEX_TOKEN=token).returncode and fires(name))
            self.assertIn(words, manual(f"runbooks/{page}", "Find the caller"))
            wait_until(f"{name} ends", lambda: not fires(name))
        wait_until("the gateway's refusals count", lambda: attempt(CALL_A_MODEL, AIEX_TOKEN="wrong").returncode and fires("AiexTokensRefused"))

    def test_scaling(self) -> None:
        with unnoticed("3 to 5 to 3"):
            manual("runbooks/scale", "Grow")
            wait_until_whole(5)
            for copies in (5, 3):
                manual("runbooks/scale", "Bear two failures", COPIES=str(copies))
                wait_until_whole(5, copies)
            manual("runbooks/scale", "Shrink")

    def test_tls_with_a_renewed_certificate(self) -> None:
        issue = f"""mkdir -p {STATE}/tls; cd {STATE}/tls; new='openssl req -x509 -newkey rsa:2048 -nodes'
          $new -subj /CN=authority -keyout ../ca.key -out ca.crt
          $new -subj /CN=aiex -CA ca.crt -CAkey ../ca.key -keyout tls.key -out tls.crt \
            -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:aiex.aiex.svc
          kubectl create secret generic tls --from-file . --dry-run=client -o yaml | kubectl apply -f -"""
        run(issue)
        upgrade("--set tls.secretName=tls")
        run("helm test aiex")
        with patch.dict(os.environ, AIEX_ENDPOINT="https://aiex.aiex.svc:7400"):
            refused("aiex list nodes", "AIEX_CA_FILE")
            run(issue)
            wait_until("the new certificate is in use", lambda: attempt(f"SSL_CERT_FILE={STATE}/tls/ca.crt aiex list nodes").returncode == 0)
        upgrade("--set tls.secretName=")

    def test_upgrade_from_the_release_before_and_back(self) -> None:
        [today] = versions()
        with earlier.cluster(), unnoticed("upgrade and rollback"):
            self.assertNotIn(today, versions())
            manual("runbooks/upgrade", "Upgrade", TAG=today)
            self.assertEqual(versions(), {today})
            manual("runbooks/upgrade", "Roll back")
            self.assertNotIn(today, versions())

    def test_zone_is_cut_off(self) -> None:
        # The last by its name: the machine stays away.
        machine = machine_of("aiex-2")
        with unnoticed("loss of a zone"), alert("AiexNodeDown", f"ip link set cable{machine[-1]} down"):
            manual("runbooks/lost-zone", "Go on without it", MACHINE=machine, POD="aiex-2")
