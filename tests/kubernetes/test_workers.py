"""Background tasks on real pods under `restricted`, with a scripted model."""
import json
import time
from unittest import TestCase

import gitea
from background import HOST, NAMESPACE, Task, command, model, web_server
from release import STATE, upgrade, wait_until_whole
from shell import attempt, refused, run, wait_until

RECOVERY_SECONDS_MAX = 30


class Workers(TestCase):
    authorization: str

    @classmethod
    def setUpClass(cls) -> None:
        token = cls.enterClassContext(gitea.serving())
        run(f"kubectl create secret generic gitea --from-literal token={token}")
        cls.authorization = f"Authorization: token {token}"
        cls.addClassCleanup(run, "helm rollback aiex && kubectl rollout status statefulset/aiex")
        upgrade("-f tests/kubernetes/workers.yaml")
        wait_until_whole()
        run("aiex create key team", "any-key-is-valid")

    @classmethod
    def tearDownClass(cls) -> None:
        wait_until("no Job, pod or Secret is left", lambda: not run(f"kubectl -n {NAMESPACE} get jobs,pods,secrets -o name"))

    def setUp(self) -> None:
        self.project = STATE / self.id()
        run(f"mix new {self.project} --app shop")

    def test_tests_run_against_the_sidecar_and_the_change_is_taken(self) -> None:
        run(f"rm -r {self.project} && cp -r tests/session/database_project {self.project}")
        files = [{"path": "lib/shop/stock.ex", "edits": [{"old": "returning amount", "new": "returning amount + 1"}]},
                 {"path": "test/stock_test.exs", "edits": [{"old": '"1"', "new": '"2"'}]}]
        with model({"name": "edit_files", "arguments": {"files": files}},
                   command("MIX_ENV=test mix do ecto.create + ecto.migrate + test > tests.txt 2>&1")):
            task = Task(self.project, "--pool database")
            run(f"sed -i '1i # Written meanwhile.' {self.project}/test/stock_test.exs")
            task.take()
        self.assertIn("1 test, 0 failures", self.read("tests.txt"))
        self.assertRegex(self.read("test/stock_test.exs"), '(?s)Written meanwhile.*"2"')

    def test_work_goes_on_after_its_pod_is_deleted(self) -> None:
        self.check_recovery("deleted", f"kubectl -n {NAMESPACE} delete pod $POD --force")

    def test_work_goes_on_after_its_pod_is_evicted(self) -> None:
        eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "$POD"}})
        self.check_recovery("evicted", f"kubectl create --raw /api/v1/namespaces/{NAMESPACE}/pods/$POD/eviction -f - <<END\n{eviction}\nEND")

    def test_a_pod_that_fits_nowhere_ends_with_the_reason_of_the_scheduler(self) -> None:
        with model(command("ls")):
            task = Task(self.project, "--pool huge")
            wait_until("it says why it waits", lambda: "Insufficient cpu" in str(task.worker()))
            print(f"\n  reason for waiting shown after {time.time() - task.asked_at:.1f} s", flush=True)
            self.assertNotEqual(task.worker()["state"], "failed")
            self.assertIn("Insufficient cpu", task.wait_for_end("failed")["reason"])

    def test_an_elixir_that_no_pool_has_is_refused_at_once(self) -> None:
        (self.project / ".tool-versions").write_text("elixir 1.99.0\n")
        refused(f"cd {self.project} && aiex ask --background --model test work", "1.19.5")

    def test_an_elixir_that_the_image_lacks_ends_with_both_versions(self) -> None:
        run(f"""sed -i 's/elixir: "[^"]*"/elixir: "~> 1.99"/' {self.project}/mix.exs""")
        with model(command("mix compile")):
            reason = Task(self.project).wait_for_end("failed")["reason"]
        for version in ("1.99", "1.19.5"):
            self.assertIn(version, reason)

    def test_a_command_reaches_listed_hosts_only(self) -> None:
        (policy := STATE / "policy.toml").write_text(f'rule = [{{name = "web", effect = "allow", action = "connect", on = ["{HOST}:8081"]}}]')
        run(f"aiex set policy {policy}")
        self.addCleanup(run, "aiex set policy --back-to 0")
        script = f"""curl -sS -x "$HTTP_PROXY" {HOST}:8081/listed > listed.txt 2>&1
          curl -x "$HTTP_PROXY" {HOST}:8082/unlisted; curl -m 2 --noproxy '*' {HOST}:8081/direct"""
        with web_server(8081) as listed, web_server(8082) as unlisted, model(command(script)):
            Task(self.project).take()
        self.assertEqual((self.read("listed.txt"), listed, unlisted), ("served", ["/listed"], []))

    def test_a_command_reads_the_variables_of_its_pool_and_no_token(self) -> None:
        with model(command("cat /run/aiex-worker/launch.json > launch.txt 2>&1; env > env.txt; echo key=$SHOP_KEY")):
            (task := Task(self.project)).take()
        self.assertIn("key=[SHOP_KEY]", run(f"aiex export session {task.session}"))
        self.assertIn("Permission denied", self.read("launch.txt"))
        self.assertIn("SHOP_KEY=", self.read("env.txt"))
        self.assertNotIn("TOKEN", self.read("env.txt"))

    def test_rules_about_files_hold(self) -> None:
        (policy := STATE / "policy.toml").write_text("""rule = [{name = "pay", effect = "deny", action = "read", on = ["pay.csv"]},
          {name = "mix", effect = "deny", action = "write", on = ["mix.exs"]}]""")
        run(f"aiex set policy {policy} && echo 1 > {self.project}/pay.csv")
        self.addCleanup(run, "aiex set policy --back-to 0")
        before = self.read("mix.exs")
        with model(command("ls > seen.txt; echo '# changed' >> mix.exs"), command("cp mix.exs later.txt")):
            Task(self.project).take()
        self.assertNotIn("pay.csv", self.read("seen.txt"))
        self.assertEqual([self.read(name) for name in ("mix.exs", "later.txt", "pay.csv")], [before, before, "1\n"])

    def test_a_worker_refuses_an_open_network(self) -> None:
        policy = json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "open"},
                             "spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"], "ingress": [{}], "egress": [{}]}})
        for kubectl in ("kubectl", f"kubectl -n {NAMESPACE}"):
            run(f"{kubectl} create -f -", policy)
            self.addCleanup(run, f"{kubectl} delete networkpolicy open")
        with model(command("ls")):
            self.assertIn("NetworkPolicy is not enforced", Task(self.project).wait_for_end("failed")["reason"])

    def test_a_seed_spares_the_second_task_its_dependencies(self) -> None:
        run(f"""cd {self.project} && mix new deps/stamp && sed -i 's/:world$/unquote(System.os_time())/' deps/stamp/lib/stamp.ex
          sed -i 's|# {{:dep_from_hexpm.*|{{:stamp, path: "deps/stamp"}}|' mix.exs""")
        stamps = set()
        with model(command("MIX_ENV=test mix run -e 'IO.puts Stamp.hello' > stamp.txt")):
            for start in ("cold", "with a seed"):
                task = Task(self.project)
                task.take()
                print(f"\n  from asking to the first compile's end, {start}: {task.seconds_until_compiled():.1f} s", flush=True)
                stamps.add(int(self.read("stamp.txt")))
        self.assertEqual(len(stamps), 1, "the dependency was compiled again")

    def test_a_forge_pod_opens_a_pull_request(self) -> None:
        run(f"""cd {self.project} && git init -b main && git add . && git -c user.name=acme -c user.email=acme@example.test commit -m Begin
          git remote add origin {gitea.URL}/acme/shop.git && git -c 'http.extraHeader={self.authorization}' push -u origin main""")
        with model(command("echo from a pod > note.txt")):
            worker = Task(self.project, "--pull-request").wait_for_end("done")
        self.assertEqual(worker["pull_request"], f"{gitea.URL}/acme/shop/pulls/1")
        self.assertIn("+from a pod", run(f"curl -f -H '{self.authorization}' {gitea.URL}/api/v1/repos/acme/shop/pulls/1.diff"))

    def check_recovery(self, what: str, fault: str) -> None:
        """The fault meets the second of three commands when it has written its line."""
        def sleepers() -> set[str]:
            return set(attempt("pgrep -xf 'sleep 12'").stdout.split())  # the cluster's namespace shows no others

        with model(command("echo 1 >> steps.txt"), command("echo 2 >> steps.txt; sleep 12"), command("echo 3 >> steps.txt")):
            task = Task(self.project)
            wait_until("the second command runs", sleepers)
            first, epoch, begun = sleepers(), task.worker()["epoch"], time.monotonic()
            run(fault, POD=task.pod())
            wait_until("it runs in another pod", lambda: sleepers() - first)
            seconds = time.monotonic() - begun
            print(f"\n  {what} pod: work goes on after {seconds:.1f} s", flush=True)
            self.assertGreater(task.worker()["epoch"], epoch)
            task.take()
        self.assertEqual(self.read("steps.txt"), "1\n2\n3\n")
        self.assertLess(seconds, RECOVERY_SECONDS_MAX)

    def read(self, path: str) -> str:
        return (self.project / path).read_text()
