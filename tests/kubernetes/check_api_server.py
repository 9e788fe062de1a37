"""Installs the chart into a real API server of Kubernetes, on loopback. No pod is started.

Needs helm, kube-apiserver, kube-controller-manager, etcd and openssl.
"""

import functools
import json
import secrets
import socket
import ssl
import subprocess
import tempfile
import unittest
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path

from chart import (
    ALL_OPTIONS,
    CHART,
    CLUSTER,
    Failed,
    Object,
    helm,
    render,
    run,
    unpack_release,
    until,
)

# The server does not know the types of the Prometheus Operator.
BUILT_IN_OPTIONS: Object = ALL_OPTIONS | {"serviceMonitor": {}, "prometheusRule": {}}


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


class ApiServer:
    """Runs until the tests of this module end."""

    def __init__(self) -> None:
        self.folder = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
        self.port, self.token = free_port(), secrets.token_hex()
        self.processes: list[subprocess.Popen[bytes]] = []
        (self.folder / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        run(
            *"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test".split(),
            *("-addext", "subjectAltName=IP:127.0.0.1"),
            *("-keyout", self.folder / "key", "-out", self.folder / "cert"),
        )
        etcd = f"http://127.0.0.1:{free_port()}"
        self.start(
            f"etcd --listen-client-urls={etcd} --advertise-client-urls={etcd}"
            " --listen-peer-urls=http://127.0.0.1:0"
        )
        self.start(
            f"kube-apiserver --etcd-servers={etcd} --secure-port={self.port}"
            " --bind-address=127.0.0.1 --advertise-address=127.0.0.1"
            " --endpoint-reconciler-type=none --service-cluster-ip-range=10.0.0.0/24"
            " --tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens"
            " --service-account-key-file=key --service-account-signing-key-file=key"
            " --service-account-issuer=test --disable-admission-plugins=ServiceAccount,Priority"
        )
        until("the API server is ready", 120, self.is_ready)

    def start_controller(self) -> subprocess.Popen[bytes]:
        """Starts the controller of StatefulSets, which creates and deletes their pods."""
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": "cert"}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        (self.folder / "kubeconfig").write_text(json.dumps(config))
        return self.start(
            "kube-controller-manager --kubeconfig=kubeconfig --controllers=statefulset"
            " --leader-elect=false --secure-port=0 --flex-volume-plugin-dir=plugins"
        )

    def start(self, command: str) -> subprocess.Popen[bytes]:
        with (self.folder / "log").open("a") as log:
            process = subprocess.Popen(command.split(), cwd=self.folder, stdout=log, stderr=log)
        self.processes.append(unittest.enterModuleContext(process))
        unittest.addModuleCleanup(process.kill)
        return process

    def is_ready(self) -> bool:
        assert all(one.poll() is None for one in self.processes), (self.folder / "log").read_text()
        try:
            return self.call("/readyz") == "ok"
        except (OSError, Failed):
            return False

    def call(self, path: str, document: Object | None = None, method: str = "POST") -> str:
        trust = ssl.create_default_context(cafile=self.folder / "cert")
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"authorization": f"Bearer {self.token}", "content-type": kind}
        with closing(HTTPSConnection("127.0.0.1", self.port, context=trust, timeout=30)) as https:
            body = json.dumps(document) if document else None
            https.request(method if body else "GET", path, body, headers)
            response = https.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise Failed(text)
        return text

    def install(self, namespace: str, values: Object, chart: Path = CHART) -> str:
        return self.upgrade(namespace, values, chart, "--install", "--reset-values")

    def upgrade(self, namespace: str, values: Object, *arguments: str | Path) -> str:
        return helm(
            *("upgrade", "zajil", *arguments),
            *("--namespace", namespace, "--create-namespace", "--kubeconfig", "/dev/null"),
            *("--kube-apiserver", f"https://127.0.0.1:{self.port}", "--kube-token", self.token),
            *("--kube-ca-file", self.folder / "cert"),
            values=values,
        )


shared_server = functools.cache(ApiServer)


class Installation(unittest.TestCase):
    server: ApiServer

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = shared_server()

    def test_cluster_is_upgraded_to_all_options(self) -> None:
        self.server.install("cluster", CLUSTER | {"volume": ALL_OPTIONS["volume"]})
        self.assertIn("REVISION: 2", self.server.install("cluster", BUILT_IN_OPTIONS))

    def test_released_chart_is_upgraded_with_reused_values(self) -> None:
        chart = unpack_release(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.server.install("released", CLUSTER, chart)
        self.assertIn("REVISION: 2", self.server.upgrade("released", {}, CHART, "--reuse-values"))

    def test_notes_recommend_only_options_that_are_off(self) -> None:
        ingress = {"enabled": True, "host": "a.example.com"}
        without = self.server.install("notes", CLUSTER | {"ingress": ingress})
        options = {"ingress": ingress | {"callbacksOnly": True}}
        notes = self.server.install("notes", CLUSTER | options)

        self.assertIn("ingress.callbacksOnly=true", without)
        self.assertNotIn("ingress.callbacksOnly=true", notes)
        self.assertIn("http://127.0.0.1:8080/console", notes)

    def test_notes_of_an_upgrade_name_the_older_pods(self) -> None:
        self.assertNotIn("delete pod", self.server.install("stop", CLUSTER))
        notes = self.server.install("stop", CLUSTER)

        self.assertIn("logs zajil-3\n", notes)
        self.assertIn("delete pod zajil-1 zajil-2\n", notes)

    def test_upgrade_cannot_change_the_store(self) -> None:
        self.server.install("single", {})
        self.server.install("single", {"maintenance": True})
        with self.assertRaisesRegex(Failed, "updates to statefulset spec"):
            self.server.install("single", CLUSTER | {"volume": {"size": "20Gi"}})

    def test_claim_of_an_earlier_release_keeps_its_store(self) -> None:
        (claim,) = render({})["StatefulSet/zajil"]["spec"]["volumeClaimTemplates"]
        claim["metadata"]["name"] = "data-zajil-1"
        self.server.call("/api/v1/namespaces", {"metadata": {"name": "again"}})
        self.server.call("/api/v1/namespaces/again/persistentvolumeclaims", claim)

        with self.assertRaisesRegex(Failed, "data-zajil-1 belongs to a node with the embedded"):
            self.server.install("again", CLUSTER)
        self.assertIn("REVISION: 1", self.server.install("again", {}))

    def test_pods_meet_the_restricted_security_standard(self) -> None:
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.server.call("/api/v1/namespaces", {"metadata": {"name": "strict", "labels": labels}})
        for values in ({}, ALL_OPTIONS):
            pod = render(values)["StatefulSet/zajil"]["spec"]["template"]
            pod["metadata"]["name"] = "zajil-1"
            pod["spec"]["volumes"] += [
                {"name": "data", "persistentVolumeClaim": {"claimName": "a"}}
            ]

            path = "/api/v1/namespaces/strict/pods?dryRun=All&fieldValidation=Strict"
            (container,) = json.loads(self.server.call(path, pod))["spec"]["containers"]

            self.assertTrue(container["securityContext"]["readOnlyRootFilesystem"])


class ThreePods(unittest.TestCase):
    """Each test starts with three ready pods of a real controller, and acts as their kubelet."""

    server: ApiServer

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = shared_server()
        cls.addClassCleanup(cls.server.start_controller().kill)

    def setUp(self) -> None:
        self.namespace = f"pods-{secrets.token_hex(4)}"
        self.pods_path = f"/api/v1/namespaces/{self.namespace}/pods"
        self.set_path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/zajil"
        self.upgrade(3)
        self.await_status(replicas=3)
        for number in (1, 2, 3):
            # A finalizer keeps a deleted pod, as a drain does.
            self.patch(f"zajil-{number}", {"metadata": {"finalizers": ["example.com/drain"]}})
            self.set_ready(number, True)
        self.await_status(readyReplicas=3)

    def upgrade(self, replicas: int, changes: Object | None = None) -> str:
        values = CLUSTER | {"replicas": replicas} | (changes or {})
        return self.server.install(self.namespace, values)

    def patch(self, pod: str, document: Object) -> None:
        self.server.call(f"{self.pods_path}/{pod}", document, "PATCH")

    def set_ready(self, number: int, is_ready: bool) -> None:
        ready = {"type": "Ready", "status": str(is_ready)}
        # Long enough ago for `minReadySeconds`.
        ready["lastTransitionTime"] = "2020-01-01T00:00:00Z"
        status = {"phase": "Running", "conditions": [ready]}
        self.patch(f"zajil-{number}/status", {"status": status})

    def await_status(self, **wanted: int) -> None:
        def is_reached() -> bool:
            status = json.loads(self.server.call(self.set_path))["status"]
            return all(status.get(field, 0) == count for field, count in wanted.items())

        until(f"the StatefulSet has {wanted}", 60, is_reached)

    def await_ending(self, *numbers: int) -> None:
        def ending() -> list[str]:
            pods = json.loads(self.server.call(self.pods_path))["items"]
            metadata = [pod["metadata"] for pod in pods]
            return [one["name"] for one in metadata if "deletionTimestamp" in one]

        wanted = [f"zajil-{number}" for number in numbers]
        until(f"exactly {wanted} end", 30, lambda: ending() == wanted)


class ScaleDown(ThreePods):
    RESTART: Object = {"podAnnotations": {"restart": "now"}}

    def test_kubernetes_alone_ends_all_pods(self) -> None:
        template = {"metadata": {"annotations": self.RESTART["podAnnotations"]}}
        self.server.call(self.set_path, {"spec": {"replicas": 1, "template": template}}, "PATCH")
        self.await_ending(1, 2, 3)

    def test_fewer_replicas_with_a_restart_are_refused(self) -> None:
        with self.assertRaisesRegex(Failed, "from 3 to 1 pods and restart"):
            self.upgrade(1, self.RESTART)

    def test_fewer_replicas_during_a_rollout_are_refused(self) -> None:
        self.upgrade(3, self.RESTART)
        self.await_ending(3)
        with self.assertRaisesRegex(Failed, "zajil-1 is not ready or has yet to restart"):
            self.upgrade(1, self.RESTART)

    def test_restart_is_refused_until_removed_pods_are_gone(self) -> None:
        self.upgrade(1)
        self.await_ending(2, 3)
        with self.assertRaisesRegex(Failed, "from 3 to 1 pods and restart"):
            self.upgrade(1, self.RESTART)

        for name in ("zajil-2", "zajil-3"):
            self.patch(name, {"metadata": {"finalizers": None}})
        self.await_status(replicas=1)
        self.upgrade(1, self.RESTART)
        self.await_ending(1)

    def test_only_the_remaining_pods_must_be_ready(self) -> None:
        self.set_ready(2, False)
        with self.assertRaisesRegex(Failed, "zajil-2 is not ready"):
            self.upgrade(2)
        self.upgrade(1)
        self.await_ending(2, 3)

    def test_draining_pod_does_not_count_as_ready(self) -> None:
        self.server.call(f"{self.pods_path}/zajil-1", {"kind": "DeleteOptions"}, "DELETE")
        with self.assertRaisesRegex(Failed, "zajil-1 is not ready"):
            self.upgrade(1)

    def test_cluster_without_a_ready_pod_can_be_repaired(self) -> None:
        for number in (1, 2, 3):
            self.set_ready(number, False)
        self.await_status(readyReplicas=0)
        self.assertIn("REVISION: 2", self.upgrade(1, self.RESTART))

    def test_maintenance_and_zero_replicas_may_end_all_pods(self) -> None:
        self.assertIn("REVISION: 2", self.upgrade(1, {"maintenance": True}))
        self.assertIn("REVISION: 3", self.upgrade(0))


class StalledUpgrade(ThreePods):
    """The first pod of the new version waits for the older nodes, so it does not become ready."""

    NEW: Object = {"image": {"tag": "new"}}

    def setUp(self) -> None:
        super().setUp()
        self.upgrade(3, self.NEW)
        self.finish_drain(3)
        self.await_status(replicas=3, updatedReplicas=1, readyReplicas=2)
        self.set_ready(3, False)

    def test_older_pods_stay_until_they_are_deleted(self) -> None:
        self.await_ending()
        for name in ("zajil-1", "zajil-2"):
            self.server.call(f"{self.pods_path}/{name}", {"kind": "DeleteOptions"}, "DELETE")
        self.finish_drain(1, 2)
        self.await_status(replicas=3, updatedReplicas=3)

    def test_maintenance_replaces_the_waiting_pod_and_goes_on(self) -> None:
        self.upgrade(3, self.NEW | {"maintenance": True})
        for number in (3, 2, 1):
            if number < 3:
                self.finish_drain(number)
            until(f"zajil-{number} runs no node", 30, lambda: self.runs_no_node(number))
            self.set_ready(number, True)
        self.await_status(updatedReplicas=3, readyReplicas=3)

    def finish_drain(self, *numbers: int) -> None:
        self.await_ending(*numbers)
        for number in numbers:
            self.patch(f"zajil-{number}", {"metadata": {"finalizers": None}})

    def runs_no_node(self, number: int) -> bool:
        pods = json.loads(self.server.call(self.pods_path))["items"]
        commands = {it["metadata"]["name"]: it["spec"]["containers"][0]["command"] for it in pods}
        return commands.get(f"zajil-{number}") == ["sleep", "infinity"]


if __name__ == "__main__":
    unittest.main()
