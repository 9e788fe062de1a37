"""Creates the data that the example of a request needs, for check_openapi.py.

Each example gets a new account with the number `my-instance` and the group 5. For the `{id}` in a
path, the example of the route that creates such a thing is sent first. So most routes need nothing
here. The others have a line in `NEEDS`.

An example cannot know an id that Zajil issues, a secret, or the reader's own URL, account or
folder. These are filled in, and everything else is sent as the document has it.
"""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from example_node import Client, Json, Node, wait_for

NUMBER = "my-instance"
# The first number of the Graph API simulator.
CLOUD_SETTINGS = {
    "phone_number_id": "200000000000001",
    "waba_id": "300000000000001",
    "app_id": "700000000000001",
}
SARA = "+966501234567"


@dataclass
class Example:
    operation: str
    method: str
    path: str
    # The values in the path, and the query.
    values: Json
    query: Json
    media_type: str
    body: Any


@dataclass
class Scene:
    """One example, and the account in which it is sent."""

    example: Example
    node: Node
    # The Dashboard API of the account, as the operator.
    account: Client
    # The client that sends the example.
    sender: Client
    # The examples of the POST routes, by their paths.
    posts: dict[str, Example]
    receiver: str
    cleanup: ExitStack

    def prepare(self) -> None:
        needs = NEEDS.get(self.example.operation, [])
        self.account.post("/instances", {"instance_name": NUMBER} | self.channel(needs))
        # Only one account at a time can have the number of the Graph API simulator.
        self.cleanup.callback(self.account.call, "DELETE", f"/instances/{NUMBER}")
        self.account.call("PUT", "/contact-groups/5", {"name": "Guests"})
        guest = {"phone_number": "+966509999999", "columns": {"City": "Abha"}}
        self.account.post("/contacts", guest | {"name": "Omar", "group_id": 5})
        collection, has_id, _ = self.example.path.partition("/{id}")
        if has_id and "id" not in self.example.values:
            self.example.values["id"] = self.create(collection)
        for need in needs:
            if callable(need):
                need(self)

    def channel(self, needs: list[Need]) -> Json:
        if "cloud" in needs:
            cloud = {"transport": "cloud", "transport_settings": CLOUD_SETTINGS}
            return cloud | {"secrets": self.node.secrets}
        return {"transport_settings": {"pairing": "paired"}} if "phone" in needs else {}

    def create(self, collection: str, **changes: Any) -> int:
        """Sends the example of the route that adds to a collection, and returns the new id."""
        example = self.posts[
            "/messages/send" if collection == "/messages" else collection
        ]
        if collection == "/webhooks":
            changes |= {"url": self.receiver, "enabled": True}
        if collection == "/users":
            # An address belongs to one user of the whole installation.
            changes |= {"email": f"{self.example.operation}@example.com"}
        body = example.body | changes if changes else example.body
        data = self.account.post(example.path, body, example.media_type)
        return int(data.get("id") or data["message_id"])

    def send_example_of(self, path: str) -> None:
        """Sends another example, for the thing that this example's `{id}` names."""
        other = self.posts[path]
        self.account.post(
            path.format_map(self.example.values), other.body, other.media_type
        )

    def wait_until(self, path: str, condition: Callable[[Any], Any]) -> Any:
        path = path.format_map(self.example.values)
        return wait_for(path, lambda: condition(self.account.get(path)))


# The channel of the number, or a function that prepares the scene.
Need = str | Callable[[Scene], object]


def after(path: str) -> Need:
    return lambda scene: scene.send_example_of(path)


def stored_file(scene: Scene) -> None:
    scene.example.body["media_id"] = scene.create("/media")


def stored_messages(scene: Scene) -> None:
    scene.example.query["ids"] = ",".join(
        str(scene.create("/messages")) for _ in range(2)
    )


def sent_message(scene: Scene) -> None:
    scene.wait_until("/messages/{id}/status", lambda message: message["sent_at"])


def own_receiver(scene: Scene) -> None:
    scene.example.body["url"] = scene.receiver


def access_token(scene: Scene) -> None:
    scene.example.body["secrets"]["access_token"] = scene.node.secrets["access_token"]


def rows(scene: Scene) -> None:
    scene.send_example_of("/batches/{id}/recipients")


def cancelled_campaign(scene: Scene) -> None:
    """Its rows were never sent, so that a retry can take them."""
    scene.account.post(f"/instances/{NUMBER}/pause")
    for step in "start", "cancel":
        scene.account.post(f"/batches/{scene.example.values['id']}/{step}")
    scene.wait_until("/batches/{id}", lambda batch: batch["state"] == "cancelled")


def edited_template(scene: Scene) -> None:
    template = {
        "name": "order_update",
        "language": "en_US",
        "parameters": {"1": "4711"},
    }
    campaign = {"name": "Orders", "instance": NUMBER, "channel_template": template}
    scene.example.values["id"] = scene.account.post("/batches", campaign)["id"]
    scene.send_example_of("/channel-templates/edit")
    change = scene.wait_until("/batches/{id}", lambda batch: batch["template_change"])
    scene.example.body["version"] = change["version"]


def draft_list(scene: Scene) -> None:
    path = f"/drafts/{scene.example.values['id']}/list"
    scene.account.call("PUT", path, f"phone\n{SARA}", "text/csv")


def cancel_reply(listed_at: str) -> Need:
    """The person whom the example names writes "Cancel", which may or may not ask to stop."""

    def write(scene: Scene) -> None:
        person = scene.example.body["phone_number"]
        scene.node.meta.post("/inbound", {"from": person, "text": "Cancel"})
        # The text shows that the reply is stored. Until then, Meta would repeat its callback, and
        # it could reach the account of the next example.
        scene.wait_until(
            listed_at, lambda page: any(one["text"] for one in page["data"])
        )

    return write


def cancel_opts_out(scene: Scene) -> None:
    scene.account.call("PATCH", "/account", {"ambiguous_words_stop": "all"})


def first_user(scene: Scene) -> None:
    """Gives the user whom the first start has created the password of the example."""
    login = scene.example.body
    users = scene.node.operations.get("/users")
    user = next(user for user in users if user["email"] == login["email"])
    account = scene.account.with_header("X-Account", str(user["account_id"]))
    account.call("PATCH", f"/users/{user['id']}", {"password": login["password"]})


def session(scene: Scene) -> None:
    password = scene.example.body["current_password"]
    login = {"email": "omar@example.com", "password": password}
    scene.account.post("/users", login)
    token = scene.account.post("/auth/login", login)["token"]
    scene.sender = Client(scene.account.url, {"Authorization": f"Bearer {token}"})


def wholesaler(scene: Scene) -> None:
    contact = {"phone_number": SARA, "label": "Wholesale", "group_id": 5}
    scene.account.post("/contacts", contact)


def blocked_contact(scene: Scene) -> None:
    contact = {"phone_number": SARA, "columns": {"Status": "Blocked"}}
    scene.account.post("/contacts", contact)


def own_account(scene: Scene) -> None:
    scene.example.body["account_id"] = scene.account.headers["X-Account"]


def other_account(scene: Scene) -> None:
    """The scene still needs its own account, which the example could suspend or delete."""
    name = scene.example.body.get("name", scene.example.operation)
    scene.example.values["account"] = scene.account.post("/accounts", {"name": name})[
        "id"
    ]


def suspended_account(scene: Scene) -> None:
    scene.send_example_of("/accounts/{account}/suspension")


def unused_name(scene: Scene) -> None:
    """Both APIs have this example, and the name of an account is unique."""
    scene.example.body["name"] += f"-{scene.account.headers['X-Account']}"


def own_folder(scene: Scene) -> None:
    scene.example.body["file"] = str(
        Path(Path(scene.example.body["file"]).name).absolute()
    )


NEEDS: dict[str, list[Need]] = {
    "accept_batch_template": [edited_template],
    "add_matching_contacts": [wholesaler],
    "add_to_contact_group": [wholesaler],
    "change_account": [own_account],
    "change_password": [session],
    "check_instance": ["cloud"],
    "confirm_possible_opt_out": ["cloud", cancel_reply("/possible-opt-outs")],
    "create_account_user": [own_account],
    "create_backup": [own_folder],
    "create_managed_account": [unused_name],
    "create_webhook": [own_receiver],
    "delete_channel_template": [after("/channel-templates")],
    "delete_managed_account": [unused_name, other_account, suspended_account],
    "delete_matching_contacts": [wholesaler],
    "delete_suppression": [after("/suppressions")],
    "discover_numbers": [access_token],
    "dismiss_possible_opt_out": ["cloud", cancel_reply("/possible-opt-outs")],
    "edit_message": [sent_message],
    "get_message_statuses": [stored_messages],
    "lift_doubtful_opt_out": [
        "cloud",
        cancel_opts_out,
        cancel_reply("/doubtful-opt-outs"),
    ],
    "login": [first_user],
    "preview_batch_retry": [rows, cancelled_campaign],
    "preview_draft": [draft_list],
    "record_answers": ["cloud"],
    "register_instance": ["cloud"],
    "remove_from_contact_group": [wholesaler],
    "remove_matching_contacts": [wholesaler],
    "remove_stop_button": [after("/channel-templates/stop-buttons")],
    "replace_batch": [rows],
    "retry_batch": [rows, cancelled_campaign],
    "run_probe": ["cloud"],
    "send_media": [stored_file],
    "start_batch": [rows],
    "start_draft": [draft_list],
    "start_pairing": ["phone"],
    "suspend_account": [own_account],
    "suspend_managed_account": [other_account],
    "test_batch": [rows],
    "test_draft": [draft_list],
    "unmark_person": [blocked_contact],
    "update_managed_account": [other_account],
}
