"""What a cloud's disk driver does: each claim gets a file system of its size, which can grow and goes with it.

They are in memory, so that a small one really fills. One that is ReadWriteOnce belongs to its pod's machine.
"""
from pathlib import Path
from subprocess import check_call

from api import Object, call, control, items

VOLUMES = "/api/v1/persistentvolumes"


def provide(claim: Object, volumes: set[str]) -> None:
    about, spec = claim["metadata"], claim["spec"]
    folder, capacity = Path("volumes", about["uid"]).absolute(), spec["resources"]["requests"]
    size = "size=" + capacity["storage"].removesuffix("i")
    machine = about.get("annotations", {}).get("volume.kubernetes.io/selected-node")
    if machine and folder.name not in volumes:
        folder.mkdir(exist_ok=True)
        check_call(["mount", "-t", "tmpfs", "-o", size + ",mode=755", "none", folder])
        machines = [machine] if spec["accessModes"] == ["ReadWriteOnce"] else ["m1", "m2", "m3"]
        there = {"key": "kubernetes.io/hostname", "operator": "In", "values": machines}
        call("POST", VOLUMES, {"metadata": {"name": folder.name}, "spec": {
            "capacity": capacity, "accessModes": spec["accessModes"], "storageClassName": "test",
            "claimRef": {key: about[key] for key in ("name", "namespace", "uid")}, "local": {"path": str(folder)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [there]}]}}}})
    elif claim["status"].get("capacity", capacity) != capacity:
        check_call(["mount", "-o", "remount," + size, folder])
        call("PATCH", "/api/v1/namespaces/{namespace}/persistentvolumeclaims/{name}/status".format(**about),
             {"status": {"capacity": capacity}})


def reconcile() -> None:
    volumes = items(VOLUMES)
    for claim in items("/api/v1/persistentvolumeclaims"):
        provide(claim, {volume["metadata"]["name"] for volume in volumes})
    for volume in volumes:
        if volume["status"]["phase"] == "Released" and "deletionTimestamp" not in volume["metadata"]:
            call("DELETE", f"{VOLUMES}/{volume['metadata']['name']}")
            check_call(["umount", "--lazy", volume["spec"]["local"]["path"]])


if __name__ == "__main__":
    call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "test", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        "provisioner": "aiex.test/disks", "volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": True})
    control(reconcile)
