"""What the Helm chart renders and refuses. Needs helm and promtool."""

import json
import re
import tempfile
import tomllib
import unittest
from pathlib import Path

import yaml
from chart import ALL_OPTIONS, CHART, CLUSTER, ROOT, Failed, Object, helm, render, run

HOSTS, ZONES = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def pod_of(values: Object) -> Object:
    return dict(render(values)["StatefulSet/zajil"]["spec"]["template"]["spec"])


class Chart(unittest.TestCase):
    def test_lint_passes(self) -> None:
        for values in ({}, ALL_OPTIONS):
            report = helm("lint", CHART, "--strict", "--kube-version", "1.30.0", values=values)
            self.assertIn("0 chart(s) failed", report)

    def test_version_is_that_of_the_program(self) -> None:
        package = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual({chart["version"], chart["appVersion"]}, {package["version"]})

    def test_settings_exist_and_the_grace_period_covers_the_drain(self) -> None:
        pod = pod_of(ALL_OPTIONS)
        container = pod["containers"][0]
        settings = {
            one["name"].removeprefix("ZAJIL__").replace("__", ".").lower(): one.get("value")
            for one in container["env"][1:]
        }
        page = (ROOT / "docs/reference/settings.md").read_text()
        known = re.findall(r"^\| `(\S+)`", page, re.M)

        self.assertEqual(set(settings) - set(known), {"operations.token_file"})
        self.assertEqual(settings["api.max_connections"], "1000000")
        self.assertEqual(settings["console.enabled"], "false")
        self.assertEqual(settings["node.drain_timeout"], "600s")
        hook = container["lifecycle"]["preStop"]["sleep"]["seconds"]
        self.assertEqual(pod["terminationGracePeriodSeconds"], hook + 600 + 35)

    def test_only_the_api_is_public(self) -> None:
        objects = render(ALL_OPTIONS | {"networkPolicy": {"operationsFrom": []}})

        services = [one["spec"] for one in objects.values() if one["kind"] == "Service"]
        public = [one for one in services if one.get("clusterIP") != "None"]
        self.assertEqual([port["targetPort"] for one in public for port in one["ports"]], ["api"])
        (path,) = objects["Ingress/zajil"]["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual(path["backend"]["service"], {"name": "zajil", "port": {"name": "api"}})
        rules = objects["NetworkPolicy/zajil"]["spec"]["ingress"]
        self.assertEqual([one["ports"] for one in rules if not one.get("from")], [[{"port": 8080}]])

    def test_ingress_can_publish_only_the_callbacks(self) -> None:
        ingress = {"enabled": True, "host": "a.example.com", "callbacksOnly": True}
        objects = render({"ingress": ingress})

        (path,) = objects["Ingress/zajil"]["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual((path["path"], path["pathType"]), ("/webhooks/cloud/", "Prefix"))
        # Links to files must not lead to a host that does not serve them.
        self.assertNotIn("a.example.com", json.dumps(objects["StatefulSet/zajil"]))

    def test_pods_start_by_readyz_and_stay_by_callbackz(self) -> None:
        def paths(values: Object) -> list[str]:
            (container,) = pod_of(values)["containers"]
            kinds = ("startup", "readiness", "liveness")
            return [container[f"{kind}Probe"]["httpGet"]["path"] for kind in kinds]

        self.assertEqual(paths(CLUSTER), ["/readyz", "/callbackz", "/livez"])
        self.assertEqual(paths({}), ["/livez", "/callbackz", "/livez"])

    def test_node_of_a_cluster_may_take_any_time_to_start(self) -> None:
        (container,) = pod_of(CLUSTER | {"startSeconds": 30})["containers"]
        self.assertEqual(container["startupProbe"]["failureThreshold"], 2**31 - 1)

    def test_values_replace_single_fields_of_probes(self) -> None:
        check = {"exec": {"command": ["zajil", "ready"]}}
        values = {"readinessProbe": check, "livenessProbe": {"httpGet": {"path": "/healthz"}}}
        (container,) = pod_of(values)["containers"]

        times = {"periodSeconds": 3, "timeoutSeconds": 3}
        self.assertEqual(container["readinessProbe"], check | times)
        request = container["livenessProbe"]["httpGet"]
        self.assertEqual(request, {"path": "/healthz", "port": "operations"})

    def test_slower_startup_probe_keeps_the_time_limit(self) -> None:
        (container,) = pod_of({"startupProbe": {"periodSeconds": 10}})["containers"]
        self.assertEqual(container["startupProbe"]["failureThreshold"], 60)

    def test_pods_spread_over_zones_as_well_as_hosts(self) -> None:
        zones = {"topologyKey": ZONES, "whenUnsatisfiable": "DoNotSchedule"}
        hosts, added = pod_of({"topologySpreadConstraints": [zones]})["topologySpreadConstraints"]

        self.assertEqual(hosts["topologyKey"], HOSTS)
        self.assertEqual(added, hosts | zones)

    def test_constraint_for_hosts_replaces_that_of_the_chart(self) -> None:
        pod = pod_of({"topologySpreadConstraints": [{"topologyKey": HOSTS, "maxSkew": 2}]})
        self.assertEqual([one["maxSkew"] for one in pod["topologySpreadConstraints"]], [2])

    def test_service_account_mounts_no_token(self) -> None:
        pod = pod_of({"serviceAccountName": "messaging"})
        self.assertEqual(pod["serviceAccountName"], "messaging")
        self.assertFalse(pod["automountServiceAccountToken"])

    def test_only_the_first_pod_serves_without_a_database(self) -> None:
        selectors = (render(one)["Service/zajil"]["spec"]["selector"] for one in ({}, CLUSTER))
        pods = [one.get("statefulset.kubernetes.io/pod-name") for one in selectors]
        self.assertEqual(pods, ["zajil-1", None])

    def test_settings_take_on_and_null(self) -> None:
        plain = yaml.safe_load("settings: {log: {access: on, level: null}}")
        self.assertEqual(render(plain), render({"settings": {"log": {"access": "on"}}}))

    def test_another_replica_restarts_no_pod(self) -> None:
        three, four = (render(CLUSTER | {"replicas": n})["StatefulSet/zajil"] for n in (3, 4))
        self.assertEqual(three["spec"]["template"], four["spec"]["template"])

    def test_package_has_the_shipped_jobs_rules_and_dashboards(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run("helm", "package", CHART, "--destination", folder)
        objects = render(ALL_OPTIONS, next(folder.iterdir()))

        endpoints = objects["ServiceMonitor/zajil"]["spec"]["endpoints"]
        jobs = {one["relabelings"][0]["replacement"]: one["path"] for one in endpoints}
        self.assertEqual((jobs["zajil"], jobs["zajil-keys"]), ("/metrics", "/metrics/keys"))
        rules = objects["PrometheusRule/zajil"]["spec"]
        shipped = yaml.safe_load((ROOT / "deploy/prometheus/rules.yml").read_text())
        self.assertEqual(rules["groups"][:-1], shipped["groups"])
        (folder / "rules").write_text(json.dumps(rules))
        self.assertIn("SUCCESS", run("promtool", "check", "rules", folder / "rules"))
        files = (ROOT / "deploy/grafana/dashboards").iterdir()
        dashboards = {f"zajil-{file.name}": file.read_text() for file in files}
        self.assertEqual(objects["ConfigMap/zajil-dashboards"]["data"], dashboards)

    def test_wrong_values_are_refused_by_name(self) -> None:
        wrong: dict[str, Object] = {
            "set database.contactPoints": {"replicas": 2},
            "replicaCount": {"replicaCount": 3},
            "contactPoints": {"database": {"contactPoints": ["db"]}},
            "callbacksWithoutDatabase.* must be true": {"callbacksWithoutDatabase": False},
            "needs ingress.host": {"ingress": {"enabled": True}},
            "topologyKey": {"topologySpreadConstraints": [{"maxSkew": 1}]},
            "sets operations.listen": {"settings": {"operations": {"listen": "0.0.0.0:8080"}}},
            "sets operations.token": {"settings": {"operations": {"token": "hush"}}},
            "proxy is secret": {"settings": {"cloud": {"proxy": "http://me:hush@proxy:80"}}},
            "to secretSettings": {"settings": {"storage": {"password": "hush"}}},
        }
        for error, values in wrong.items():
            with self.subTest(error), self.assertRaisesRegex(Failed, error):
                render(values)


if __name__ == "__main__":
    unittest.main()
