"""What a network plugin does: makes every machine keep to the NetworkPolicies, as far as the chart uses them."""
from collections.abc import Iterator
from functools import lru_cache
from subprocess import run

from api import Object, control, items


def selects(selector: Object, thing: Object) -> bool:
    return bool(selector.get("matchLabels", {}).items() <= thing["metadata"].get("labels", {}).items())


def addresses(peer: Object, home: str, pods: list[Object], namespaces: list[Object]) -> list[str]:
    if "ipBlock" in peer:
        return [peer["ipBlock"]["cidr"]]
    names = [home]
    if "namespaceSelector" in peer:
        names = [one["metadata"]["name"] for one in namespaces if selects(peer["namespaceSelector"], one)]
    return [pod["status"]["podIP"] for pod in pods
            if pod["metadata"]["namespace"] in names and selects(peer.get("podSelector", {}), pod)]


def rules(policy: Object, direction: str, pods: list[Object], namespaces: list[Object]) -> Iterator[str]:
    own, other = ("saddr", "daddr") if direction == "egress" else ("daddr", "saddr")
    home, spec = policy["metadata"]["namespace"], policy["spec"]
    for pod in addresses(spec, home, pods, namespaces):
        for rule in spec.get(direction, []):
            ports = [f"{port['protocol'].lower()} dport {port['port']}" for port in rule.get("ports", [])] or [""]
            for peer in rule.get("from") or rule.get("to") or [{"ipBlock": {"cidr": "0.0.0.0/0"}}]:
                but = "".join(f"ip {other} != {hole} " for hole in peer.get("ipBlock", {}).get("except", []))
                for address in addresses(peer, home, pods, namespaces):
                    yield from (f"ip {own} {pod} ip {other} {address} {but}{port} accept" for port in ports)
        yield f"ip {own} {pod} drop"


@lru_cache(maxsize=1)
def install(script: str) -> None:
    for machine in ("m1", "m2", "m3"):
        run(["nsenter", "--net=/run/netns/" + machine, "nft", "-f", "-"], input=script, text=True, check=True)


def reconcile() -> None:
    pods = [pod for pod in items("/api/v1/pods") if pod["status"].get("podIP")]
    namespaces, policies = items("/api/v1/namespaces"), items("/apis/networking.k8s.io/v1/networkpolicies")
    lines = ["add table ip policies", "delete table ip policies", "table ip policies {"]
    for direction in ("ingress", "egress"):
        found = [rule for policy in policies for rule in rules(policy, direction, pods, namespaces)]
        lines += [f"chain pod_{direction} {{ type filter hook forward priority 0;", "ct state established,related accept"]
        lines += [*sorted(found, key=lambda rule: rule.endswith("drop")), "}"]
    install("\n".join([*lines, "}\n"]))


if __name__ == "__main__":
    control(reconcile)
