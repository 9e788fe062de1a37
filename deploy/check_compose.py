"""Checks the references in a compose file: services, volumes, networks, files, ports and settings.

The script supports only the keys that compose.yml uses, and reports all others. So it also finds
misspelt keys. Usage: check_compose.py FILE
"""

import ipaddress
import pathlib
import sys

import yaml

SERVICE_KEYS = {
    "build", "command", "depends_on", "entrypoint", "environment", "healthcheck", "image",
    "network_mode", "networks", "ports", "restart", "stop_grace_period", "user", "volumes",
}
CONDITIONS = {"service_started", "service_healthy", "service_completed_successfully"}

path = pathlib.Path(sys.argv[1])
compose = yaml.safe_load(path.read_text())
services = compose["services"]
settings = (path.parent / "../docs/reference/settings.md").read_text()
faults = []


def check(holds, what):
    if not holds:
        faults.append(what)


def check_build(name, service):
    build = service.get("build")
    if build is None:
        return
    dockerfile = path.parent / build["context"] / build["dockerfile"]
    check(dockerfile.is_file(), f"{name}: {dockerfile} does not exist")


def check_depends(name, service):
    for other, how in service.get("depends_on", {}).items():
        check(other in services, f"{name}: depends on {other}, which is not a service")
        condition = how["condition"]
        check(condition in CONDITIONS, f"{name}: unknown condition {condition}")
        is_tested = "healthcheck" in services.get(other, {})
        check(condition != "service_healthy" or is_tested, f"{name}: {other} has no healthcheck")


def check_volumes(name, service):
    for volume in service.get("volumes", []):
        source = volume.split(":")[0]
        if source.startswith("."):
            check((path.parent / source).exists(), f"{name}: {source} does not exist")
        else:
            check(source in compose["volumes"], f"{name}: volume {source} is not defined")


def check_networks(name, service):
    networks = service.get("networks", [])
    for network in networks:
        check(network in compose["networks"], f"{name}: network {network} is not defined")
        if isinstance(networks, dict):
            subnet = compose["networks"][network]["ipam"]["config"][0]["subnet"]
            address = ipaddress.ip_address(networks[network]["ipv4_address"])
            check(address in ipaddress.ip_network(subnet), f"{name}: {address} is not in {subnet}")


def check_addresses(name, service):
    """Checks that each host in the settings is a service or the address of one."""
    known = set(services) | {
        network["ipv4_address"]
        for other in services.values()
        if isinstance(other.get("networks"), dict)
        for network in other["networks"].values()
    }
    for key, value in service.get("environment", {}).items():
        for place in str(value).split(","):
            host, colon, port = place.rpartition(":")
            if colon and port.isdigit():
                check(host in known, f"{name}: no service has the name or address {host} of {key}")


def check_settings(name, service):
    """Checks that each variable with the prefix ZAJIL__ names a setting of Zajil."""
    for key in service.get("environment", {}):
        if key.startswith("ZAJIL__"):
            setting = key.removeprefix("ZAJIL__").replace("__", ".").lower()
            check(f"| `{setting}` |" in settings, f"{name}: {key} is not a setting of Zajil")


published = [port.rsplit(":", 1)[0] for s in services.values() for port in s.get("ports", [])]
check(len(published) == len(set(published)), "two services publish the same port")
for name, service in services.items():
    unknown = set(service) - SERVICE_KEYS
    check(not unknown, f"{name}: unknown keys {sorted(unknown)}")
    check("image" in service, f"{name}: the image is missing")
    for part in (check_build, check_depends, check_volumes, check_networks, check_addresses,
                 check_settings):
        part(name, service)
used = {v.split(":")[0] for s in services.values() for v in s.get("volumes", [])}
check(set(compose["volumes"]) <= used, f"unused volumes: {set(compose['volumes']) - used}")

for fault in faults:
    print(f"{path}: {fault}", file=sys.stderr)
sys.exit(1 if faults else 0)
