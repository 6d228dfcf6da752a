"""The chart's core on three real pods."""
import socket
from unittest import TestCase

from release import aiex, machine_of, unnoticed, wait_until_whole
from shell import manual, refused, run


class Pods(TestCase):
    def setUp(self) -> None:
        wait_until_whole()

    def test_the_main_job_runs(self) -> None:
        run("tests/kubernetes/demo")

    def test_helm_test_writes_a_session(self) -> None:
        self.assertIn("HelmTest.MixProject", run("helm test aiex --logs"))
        self.assertIn("helm_test", run("aiex list sessions --everywhere --json"))

    def test_nodes_know_their_zones_and_their_names(self) -> None:
        self.assertEqual({node["zone"] for node in aiex("list nodes")["nodes"]}, {"zone-1", "zone-2", "zone-3"})
        node = aiex("show node aiex-1")
        self.assertEqual(node["zone"][-1], machine_of("aiex-1")[-1])
        self.assertEqual(node["client_address"], "aiex-1.aiex-peers.aiex.svc.cluster.local:7400")
        self.assertIn("aiex_", str(aiex("show node aiex-1 --profile --seconds 3")["heap"]))

    def test_ports_are_closed_to_those_who_are_not_named(self) -> None:
        def is_open(source: str, port: int) -> bool:
            with socket.socket() as connection:
                connection.settimeout(1)
                connection.bind((source, 0))
                return connection.connect_ex(("aiex-0.aiex-peers.aiex.svc", port)) == 0

        run("ip address replace 10.99.0.2/24 dev switch")
        self.assertEqual([is_open("10.99.0.1", port) for port in (7400, 7401, 7403)], [True, False, True])
        self.assertEqual([is_open("10.99.0.2", port) for port in (7400, 7401, 7403)], [False, False, False])

    def test_pods_with_data_cannot_be_scaled_away(self) -> None:
        for command in ["kubectl scale statefulset aiex --replicas 2", "kubectl scale statefulset aiex --replicas 0",
                        "kubectl patch statefulset aiex -p 'spec: {replicas: 1}' --type merge",
                        "kubectl patch statefulset aiex -p 'spec: {replicas: 2}\nmetadata: {annotations: {aiex/may-shrink-to: \"2\"}}'",
                        "kubectl patch configmap aiex -p 'data: {members: aiex-0:7401}'",
                        "helm upgrade aiex ./helm --reuse-values --set replicas=2",
                        "helm upgrade aiex ./helm --reuse-values --set replicas=2,scaleGuard.mayShrinkTo=2"]:
            refused(command, "these pods hold data")
        self.assertIn("aiex-2", run("kubectl get configmap aiex -o jsonpath={.data.members}"))

    def test_a_release_cannot_be_renamed(self) -> None:
        refused("helm upgrade aiex ./helm --reuse-values --dry-run=server --set nameOverride=new", "fullnameOverride=aiex")

    def test_a_roll_of_all_pods_is_not_noticed(self) -> None:
        with unnoticed("roll of all pods"):
            run("kubectl rollout restart statefulset/aiex && kubectl rollout status statefulset/aiex")

    def test_the_first_pod_with_a_lost_disk_founds_no_second_cluster(self) -> None:
        before = aiex("show node aiex-0")["node_id"]
        with unnoticed("loss of the first pod's disk"):
            manual("runbooks/lost-disk", "Replace the disk", POD="aiex-0")
            self.assertEqual(aiex("show node aiex-0")["shards_total"], 6, "ready without its copies")
        self.assertEqual(aiex(f"show node {before}")["state"], "gone")
